/** Checks that a machine has what its disk encryption keys need. Talos formats a volume only if it can create all of the volume's keys. */
import { isUuidFitForKey } from '../../catalog/disk-keys.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EncryptedVolume } from '../../talos/effective/host.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { ownInstaller } from '../patched-installer.ts';
import { documentPosition, findingIn, type ConfigRule, type Problem } from './rule.ts';

export const diskKeyRule: ConfigRule = {
  name: 'the machine meets the requirements of its disk encryption keys',
  check: (cluster) =>
    cluster.nodes.flatMap((node) => {
      const config = cluster.configOf(node);
      return (config?.host.encrypted ?? []).flatMap((volume) =>
        problemsOf(node, volume, config?.links ?? []).map((problem): Finding => {
          const { kind, name } = volume;
          const finding = { ...problem, rule: 'disk-key' as const, node: node.name };
          const where = kind && documentPosition(cluster, node, { kind, name }, [['encryption']]);
          if (where) return { ...finding, where };
          const own = ['nodes', node.name];
          const spec = [[...own, 'volumes', name, 'encryption'], own];
          return findingIn(cluster, finding, { node, config: [['machine', 'systemDiskEncryption']], spec });
        }),
      );
    }),
};

type KeyProblem = Omit<Problem, 'rule'>;

function problemsOf(node: NodeSpec, { name, keys }: EncryptedVolume, links: EffectiveConfig['links']): KeyProblem[] {
  const subject = `${name} of \`${node.name}\``;
  const { image, identity, proxmox } = node;
  // Only a warning if there is another key, which can still open an existing volume.
  const severityOf = (kind: string): Problem['severity'] => (keys.every((key) => key === kind) ? 'error' : 'warning');
  const problems: KeyProblem[] = [];
  if (keys.includes('tpm') && proxmox?.api !== undefined && proxmox.tpm !== true)
    problems.push({
      severity: 'warning',
      message: `${subject} has a \`tpm\` key, but the virtual machine is created without a TPM: Talos cannot create the volume`,
      hint: 'Write `proxmox: {tpm: true}`, or use a `nodeID` or `kms` key.',
    });
  // Only a signed UKI has the public key of the PCR policy (`internal/pkg/uki`).
  if (keys.includes('tpm') && !image.secureboot && ownInstaller(node) === undefined)
    problems.push({
      severity: severityOf('tpm'),
      message: `${subject} has a \`tpm\` key, but the image is not a Secure Boot image: Talos cannot seal the key without its signed PCR policy`,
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
      message: `${subject} can be unlocked only by its KMS, and the node's static network config is stored on that volume: at boot the KMS must be reachable before that network is configured`,
      hint: 'Keep a DHCP server on that network, or set the address with the kernel argument `ip=`.',
    });
  return problems;
}
