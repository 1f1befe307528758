/** Detects MACs, UUIDs and serials that many machines share. The wrong machine could receive the cluster's keys and overwrite its disk. */
import { whyMacIsShared, whyMacMoves, whySerialIsShared, whyUuidIsShared } from '../../catalog/shared-identity.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { findingAt, type LintedCluster, type LintRule } from './rule.ts';

export const sharedIdentityRule: LintRule = {
  name: 'every machine has an identity that no other machine has',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

interface IdentityValue {
  readonly key: string;
  readonly text: string;
  readonly why: string | undefined;
}

function checkNode(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const { macs, uuid, serial, vmid } = node.identity;
  const values: readonly IdentityValue[] = [
    ...macs.map((mac) => ({ key: 'mac', text: mac, why: whyMacIsShared(mac) })),
    ...(uuid === undefined ? [] : [{ key: 'uuid', text: uuid, why: whyUuidIsShared(uuid) }]),
    ...(serial === undefined ? [] : [{ key: 'serial', text: serial, why: whySerialIsShared(serial) }]),
  ];
  if (vmid !== undefined || values.some(({ why }) => why === undefined)) return [];

  // A removable adapter's MAC is only a warning, because the adapter may be the machine's only card and never be moved.
  const adapter = values.find(({ key, text }) => key === 'mac' && whyMacMoves(text) !== undefined);
  const reported = adapter ?? values[0];
  if (reported === undefined) return [];

  const { key, text, why = '' } = reported;
  const problem = {
    severity: adapter === undefined ? 'error' : 'warning',
    rule: 'shared-identity',
    message: `\`${node.name}\` is identified only by ${key} ${text}, but ${why}. Another machine could get its config with the cluster's keys, and lose its data`,
    hint: 'Give the node the `mac` of a built-in network card, or a `uuid` or `serial` of its own. `ichor discover` lists what each machine has.',
    node: node.name,
  } as const;

  return [findingAt(cluster, problem, ['nodes', node.name, key], ['nodes', node.name])];
}
