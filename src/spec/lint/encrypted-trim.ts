/** Finds the encrypted volumes of a VM that Talos' weekly trim leaves out. */
import { byRule } from '../../reference/rules/rules.ts';
import { isRecord, textAt, valueAt } from '../../talos/effective/accessors.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const encryptedTrimRule: ConfigRule = {
  name: 'the encrypted volumes of a virtual machine are trimmed',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

/** Ichor does not set `allowDiscards` itself, because it reveals to the host which blocks are in use. */
function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const documents = node.proxmox === undefined ? [] : (cluster.configOf(node)?.documents?.() ?? []);
  if (!documents.some(({ kind }) => kind === 'FilesystemTrimConfig')) return [];

  return documents
    .filter(({ kind, name }) => kind === 'UserVolumeConfig' || (kind === 'VolumeConfig' && name !== 'STATE'))
    .filter(({ encryption }) => isRecord(encryption) && valueAt(encryption, 'allowDiscards') !== true)
    .map((document) => {
      const name = textAt(document, 'name') ?? '';
      const problem = {
        ...byRule('encrypted-volume-untrimmed'),
        message: `Talos does not trim the encrypted volume ${name} of \`${node.name}\`, so the host never gets its free space back`,
        hint: "Set `allowDiscards: true` in the volume's `encryption`. The host can then see which blocks are in use.",
        node: node.name,
      };

      return findingAt(cluster, problem, ['nodes', node.name, 'volumes', name, 'encryption']);
    });
}
