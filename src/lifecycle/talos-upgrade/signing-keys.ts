/**
 * Talos seals a TPM key to the key that signed the running image's PCR policy (`internal/pkg/secureboot/tpm2/unseal.go`). An image from
 * another signer cannot open a volume that has no other key.
 */
import { shellWord } from '../../base/shell-word.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import { recordedInstaller } from '../../observe/facts/installer.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { isInstallerImageChange } from '../../observe/machine-config/inert-differences.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { ownInstaller } from '../../spec/patched-installer.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { sealedVolumes } from '../../talos/effective/host.ts';

/** `config` is the file's config for the node. */
export function sealedKeyObstacles(
  node: NodeSpec,
  seen: NodeObservation,
  { installer, config }: { readonly installer: string; readonly config: string },
): readonly CatalogFinding[] {
  const { configKinds, configTrial, volumes } = seen.facts;
  const running = valueOf(configKinds)?.sealed ?? [];
  if (running.length === 0 || !changesSigner(node, seen, installer)) return [];

  const wanted = sealedVolumes(documentsOf(configValues(config) ?? []));
  const alone = [...running, ...wanted].flatMap(({ name, hasOtherKey }) => (hasOtherKey ? [] : name));

  // Talos writes a new key to the volume only when it opens it, and reports neither its keys nor what has changed.
  const hasBooted = valueOf(configTrial)?.changes === 1;
  const isWritten = hasBooted && valueOf(volumes)?.some(({ lacksKeys }) => lacksKeys) !== true;
  if (alone.length === 0 && isWritten) return [];

  const names = [...new Set(alone.length > 0 ? alone : running.map(({ name }) => name))].join(', ');
  const reboot = `\`ichor reboot ${shellWord(node.name)}\``;

  return [
    {
      ...byRule('installer-other-keys'),
      message: `the TPM ${alone.length > 0 ? 'holds' : 'may still hold'} the only key of ${names} on ${node.name}, and would not release it to ${installer}, which has other signing keys than the running image`,
      hint:
        alone.length > 0
          ? `With the previous installer in the file, add a second key in another slot, such as \`nodeID\` or \`kms\`, apply it, and run ${reboot}. Keep that key until the upgrade is done.`
          : `Run ${reboot}, so that Talos writes the other keys to the volumes, and then \`ichor apply\`.`,
    },
  ];
}

/** Two installers of the user's own count as signed alike. An installer that the file pins at another host counts as a mirror's copy. */
function changesSigner(node: NodeSpec, seen: NodeObservation, installer: string): boolean {
  const to = parseInstallerImage(installer);
  const running = recordedInstaller(seen) ?? valueOf(seen.facts.config)?.differences.find(isInstallerImageChange)?.from;
  const from = running === undefined ? undefined : parseInstallerImage(running);
  const isFromFactory = from === undefined ? valueOf(seen.facts.schematic) !== undefined : from.kind === 'factory';

  if (to.kind === 'custom') return isFromFactory;
  if (to.kind === 'vanilla' || !to.secureboot || !isFromFactory) return true;

  return from?.kind === 'factory' && from.host !== to.host && ownInstaller(node) === undefined;
}
