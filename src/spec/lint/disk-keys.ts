/** Checks that a machine has what its disk encryption keys need. Talos formats a volume only if it can create all of the volume's keys. */
import { isUuidFitForKey } from '../../catalog/disk-keys.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EncryptedVolume } from '../../talos/effective/host.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { ownInstaller } from '../patched-installer.ts';
import { documentPosition, findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const diskKeyRules: readonly ConfigRule[] = [
  {
    name: 'the machine meets the requirements of its disk encryption keys',
    check: (cluster) =>
      cluster.nodes.flatMap((node) => {
        const config = cluster.configOf(node);
        return (config?.host.encrypted ?? []).flatMap((volume) =>
          problemsOf(node, volume, config?.links ?? []).map((problem) =>
            keyFinding(cluster, node, volume, { ...problem, rule: 'disk-key' }),
          ),
        );
      }),
  },
  {
    name: 'a firmware update locks no volume permanently',
    check: (cluster) => cluster.nodes.flatMap((node) => checkOnlyKey(cluster, node)),
  },
];

function keyFinding(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { kind, name }: EncryptedVolume,
  problem: Problem,
): Finding {
  const finding = { ...problem, node: node.name };
  const where = kind && documentPosition(cluster, node, { kind, name }, [['encryption']]);
  if (where) return { ...finding, where };
  const own = ['nodes', node.name];
  const spec = [[...own, 'volumes', name, 'encryption'], own];
  return findingIn(cluster, finding, { node, config: [['machine', 'systemDiskEncryption']], spec });
}

function checkOnlyKey(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const volumes = (cluster.configOf(node)?.host.encrypted ?? []).filter(({ needsSameFirmware }) => needsSameFirmware);
  const [first] = volumes;
  if (first === undefined || !canSealKeys(node)) return [];

  // Talos keeps the PCRs of a key that exists. v1alpha1 and Talos 1.11 have no such option.
  const hasOption = isAtLeastMinor(node.talos, '1.12') && volumes.every(({ kind }) => kind !== undefined);
  return [
    keyFinding(cluster, node, first, {
      ...byRule('tpm-only-key'),
      message: `the TPM holds the only key of ${volumes.map(({ name }) => name).join(', ')} on \`${node.name}\`. A firmware update that changes the Secure Boot state (PCR 7) locks the data`,
      hint: `Add a second key in another slot, such as \`kms\`.${hasOption ? ' Or, before the volume is created, write `tpm: {options: {pcrs: []}}`: the key then opens with Secure Boot off, too.' : ''}`,
    }),
  ];
}

/** Only a signed UKI has the public key of the PCR policy (`internal/pkg/uki`). The user's own installer may have one. */
function canSealKeys(node: NodeSpec): boolean {
  return node.image.secureboot || ownInstaller(node) !== undefined;
}

type KeyProblem = Omit<Problem, 'rule'>;

function problemsOf(node: NodeSpec, { name, keys }: EncryptedVolume, links: EffectiveConfig['links']): KeyProblem[] {
  const subject = `${name} of \`${node.name}\``;
  const { identity, proxmox } = node;

  // Only a warning if there is another key, which can still open an existing volume.
  const severityOf = (kind: string): Problem['severity'] => (keys.every((key) => key === kind) ? 'error' : 'warning');
  const problems: KeyProblem[] = [];

  if (keys.includes('tpm') && proxmox?.api !== undefined && proxmox.tpm !== true)
    problems.push({
      severity: 'warning',
      message: `${subject} has a \`tpm\` key, but the virtual machine is created without a TPM, so Talos cannot create the volume`,
      hint: 'Write `proxmox: {tpm: true}`, or use a `nodeID` or `kms` key.',
    });

  if (keys.includes('tpm') && !canSealKeys(node))
    problems.push({
      severity: severityOf('tpm'),
      message: `${subject} has a \`tpm\` key, but the image is not a Secure Boot image. Talos needs that image's signed PCR policy to seal the key`,
      hint: 'Write `image: {secureboot: true}`, or use a `nodeID` or `kms` key.',
    });

  if (keys.includes('nodeID') && identity.uuid !== undefined && !isUuidFitForKey(identity.uuid))
    problems.push({
      severity: severityOf('nodeID'),
      message: `${subject} has a \`nodeID\` key, but Talos refuses to derive one from the UUID ${identity.uuid}: it is too easy to guess`,
      hint: 'Use another kind of key.',
    });

  const hasNoLease = node.platform === 'metal' && !links.some(({ dhcp }) => dhcp);
  if (name === 'STATE' && keys.every((key) => key === 'kms') && hasNoLease)
    problems.push({
      severity: 'warning',
      message: `${subject} can be unlocked only by its KMS, and the node's static network config is stored on that volume. At boot, the KMS must be reachable before that network is configured`,
      hint: 'Keep a DHCP server on that network, or set the address with the kernel argument `ip=`.',
    });

  return problems;
}
