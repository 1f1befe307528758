/**
 * Picks one node from each group of similar nodes, for when validating every config would take too long. Nodes are similar if they
 * differ only in names, identities and numbers.
 */
import type { NodeSpec } from '../spec/model.ts';

export function representatives(nodes: readonly NodeSpec[]): readonly NodeSpec[] {
  const kinds = new Map<string, NodeSpec>();
  for (const node of nodes) {
    const kind = groupingKey(node);
    if (!kinds.has(kind)) kinds.set(kind, node);
  }
  return [...kinds.values()];
}

/** Returns the grouping key of a node. Class and cluster patches are omitted, because the node's classes determine them. */
function groupingKey(node: NodeSpec): string {
  const { name, address, identity: _identity, origin: _origin, patches, volumes, proxmox, ...rest } = node;
  const own = patches.filter(({ origin }) => origin.layer.kind === 'node').map(({ text }) => text);
  const written = JSON.stringify([rest, address.kind, own]) + jsonWithBigints([volumes, proxmox]);
  return written.replaceAll(name, '').replaceAll(/[0-9]+/g, '0');
}

/**
 * Serialises values that contain bigint sizes, which JSON rejects. Kept separate, because the replacer would make all other values ten times
 * as slow to serialise.
 */
function jsonWithBigints(values: readonly unknown[]): string {
  return JSON.stringify(values, (_key, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}
