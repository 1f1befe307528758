/**
 * Reports a key of the cluster file and a patch that disagree, whichever of them wins. The config is compared before and after the patches,
 * so a value that a patch only repeats or moves into another form is no finding, nor one that it adds, unless the order decides.
 * `overridden-network.ts` has the primary link.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SourcePosition } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import type { ConfigHistory, EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import type { Cluster, NodeSpec, Patch } from '../model.ts';
import { factsOf, valueAt, type PatchDocument } from '../patch-facts.ts';
import type { Path } from '../tree.ts';
import { keysOf, type PatchableKey, type PatchableValue } from './patchable-keys.ts';
import { firstSourcePosition, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { plural } from '../../base/plural.ts';

export const overriddenKeysRule: ConfigRule = {
  name: 'no patch disagrees with a key of the file',
  check: (cluster) => withOtherNodes(cluster.nodes.flatMap((node) => checkNode(cluster, node))),
};

/** Of a patch for many nodes, only the first node's finding is shown. Its warning names the others, whose disks may be at stake. */
function withOtherNodes(findings: readonly Finding[]): readonly Finding[] {
  const byPlace = groupBy(findings, ({ severity, where }) => JSON.stringify([severity, where]));

  return [...byPlace.values()].flatMap(([first, ...rest]) => {
    const others = [...new Set(rest.flatMap(({ node }) => (node === first.node ? [] : (node ?? []))))];
    if (first.severity !== 'warning' || others.length === 0) return [first, ...rest];

    return [{ ...first, message: `${first.message} (also on ${others.join(', ')})` }, ...rest];
  });
}

/** Names a key with its place, for a finding that points at a patch. */
export function keyAt(name: string, where: SourcePosition | undefined): string {
  return where === undefined ? `\`${name}\`` : `\`${name}\` (${where.file}:${where.line})`;
}

/** Names the node's own key, or else that of the cluster, with its place. */
export function keyOfNode(cluster: Cluster, node: NodeSpec, name: string): string {
  return keyAt(name, firstSourcePosition(cluster, ['nodes', node.name, name], [name]));
}

/** The place in the patch that has given the node this value. Undefined if the value is that of the file's keys or of Talos. */
export function patchThatSets(
  node: NodeSpec,
  config: EffectiveConfig | undefined,
  value: PatchableValue,
): SourcePosition | undefined {
  const history = config?.history;
  if (config === undefined || history === undefined) return undefined;
  if (isDeepStrictEqual(value.read(history.after(0)), value.read(config))) return undefined;

  const patch = lastChange({ node, config, history }, value);

  return patch && (lastField(factsOf(patch).documents, value)?.where ?? patch.origin.where);
}

/** The last patch before which the value was another one than it is in the end. */
function lastChange(
  { node, config, history }: Omit<PatchedNode, 'documents'>,
  { read }: PatchableValue,
): Patch | undefined {
  const given = read(config);

  return node.patches.findLast((_, index) => !isDeepStrictEqual(read(history.after(index)), given));
}

interface PatchedNode {
  readonly node: NodeSpec;
  readonly config: EffectiveConfig;
  readonly history: ConfigHistory;
  readonly documents: readonly PatchDocument[];
}

interface Conflict {
  readonly message: string;
  readonly hint: string;
  readonly where: SourcePosition | undefined;
}

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = node.patches.length === 0 ? undefined : cluster.configOf(node);
  const history = config?.history;
  if (config === undefined || history === undefined) return [];

  const patched = { node, config, history, documents: cluster.patchesOf(node).documents };

  return keysOf(cluster, node, history).flatMap((key): readonly Finding[] => {
    const written = firstSourcePosition(cluster, ...key.written);
    if (written === undefined) return [];

    const title = keyAt(key.name, written);
    const conflict =
      patchWins(patched, key, title) ?? keyWins(patched, key, title) ?? keyComesFirst(patched, key, title);
    if (conflict === undefined) return [];

    const { message, hint, where } = conflict;
    const severity = key.isVital === true ? 'warning' : 'notice';

    return [{ severity, rule: 'overridden-by-patch', node: node.name, message, hint, where }];
  });
}

function patchWins(patched: PatchedNode, key: PatchableKey, title: string): Conflict | undefined {
  const { node, config, history } = patched;
  const wanted = key.read(history.after(0));
  const given = key.read(config);
  const isKept = (values: readonly string[]): boolean => wanted.every((value) => values.includes(value));
  if (isKept(given)) return undefined;

  const patch = lastChange(patched, key);
  // Patches are parsed once for all nodes, so a document may belong to another node's copy of this one.
  const documents = patched.documents.filter((one) => isDeepStrictEqual(one.patch.origin.where, patch?.origin.where));
  const field = lastField(documents, key);
  if (field !== undefined && key.isRepeatedBy?.(field.value) === true) return undefined;

  const where = field?.where ?? patch?.origin.where;
  const hint = 'The patch takes precedence. Remove the setting from the patch, or give the key the same value.';
  if (key.part !== undefined)
    return { message: `a patch overrides ${key.part}, which ${title} sets on \`${node.name}\``, hint, where };

  const change = given.length === 0 ? 'removes it' : `gives it ${given.join(', ')} instead`;

  return { message: `${title} has no effect on \`${node.name}\`: a patch ${change}`, hint, where };
}

function keyWins({ node, config, documents }: PatchedNode, key: PatchableKey, title: string): Conflict | undefined {
  const field = lastField(documents, key);
  if (field === undefined || key.isIgnored?.(field, config) !== true) return undefined;

  return {
    message: `\`${field.path.join('.')}\` of a patch has no effect on \`${node.name}\`: ${title} overrides it`,
    hint: 'The key takes precedence. Remove the setting from the patch, or change the key.',
    where: field.where,
  };
}

/** Talos appends a patch's list to the key's, so its entries are only a fallback. */
function keyComesFirst(
  { node, config, history, documents }: PatchedNode,
  key: PatchableKey,
  title: string,
): Conflict | undefined {
  if (key.isOrdered !== true) return undefined;

  const first = key.read(history.after(0));
  const given = key.read(config);
  const added = given.filter((value) => !first.includes(value));
  if (first.length === 0 || added.length === 0 || given[0] !== first[0]) return undefined;

  return {
    message: `a patch appends ${added.join(', ')} to ${title} on \`${node.name}\`, so ${first.join(', ')} ${plural(first.length, 'is', 'are')} asked first`,
    hint: 'Write all of them into the key, in order of preference, and remove them from the patch.',
    where: lastField(documents, key)?.where,
  };
}

interface Field {
  readonly path: Path;
  readonly value: unknown;
  readonly where: SourcePosition | undefined;
}

/** The last place at which one of the documents has a field of the key. */
function lastField(documents: readonly PatchDocument[], { fields }: PatchableValue): Field | undefined {
  for (const document of documents.toReversed()) {
    for (const [kind, ...path] of fields) {
      const value = document.kind === kind ? valueAt(document.value, ...path) : undefined;
      if (value !== undefined) return { path, value, where: document.place(path) };
    }
  }

  return undefined;
}
