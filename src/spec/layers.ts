/**
 * Reads the cluster file and its base files, and merges classes into nodes. The result is a tree in which every value keeps its source
 * position and layer.
 */
import { dirname, join } from 'node:path';
import type { SourcePosition } from '../base/errors.ts';
import { nearest } from '../catalog/nearest.ts';
import { byRule } from '../reference/rules/rules.ts';
import { NO_LOAD_BALANCER_LABEL } from '../talos/generate/policies.ts';
import type { Finding } from './finding.ts';
import { mergeTrees, pickKeys, finalizeMap, withoutKeys } from './merge.ts';
import { parseTree } from './parse-tree.ts';
import { replacedLists } from './replaced-lists.ts';
import { plainKey, treeAt, type Entry, type MapTree, type Tree } from './tree.ts';

export type ReadFile = (path: string) => string | undefined;

export interface Layers {
  /** The file merged with its base files. Absent if nothing could be read. */
  readonly tree?: MapTree;
  readonly findings: readonly Finding[];
}

/** Keys that can be set for all machines at cluster level, and overridden by a class or node. */
const MACHINE_KEYS = [
  'platform',
  'hardware',
  'install',
  'image',
  'volumes',
  'labels',
  'annotations',
  'taints',
  'certSANs',
  'boot',
  'rebootMode',
  'proxmox',
  'power',
  'notes',
  'patches',
  'talos',
  'kubernetes',
];
const NETWORK_KEYS = ['nameservers', 'timeservers', 'gateway'];

export function readLayers(path: string, readFile: ReadFile): Layers {
  const readContext: ReadContext = { readFile, findings: [] };
  const tree = readFileLayer(readContext, { path, isBase: false, chain: [] });
  return { tree, findings: readContext.findings };
}

export interface ResolvedNodes {
  /** The tree, with class and cluster-level values merged into each node. */
  readonly tree: MapTree;
  /** Class names of each node, base first. */
  readonly classes: ReadonlyMap<string, readonly string[]>;
  /** Nodes whose class does not exist and has no close match, so their inherited values are unknown. */
  readonly classless: ReadonlySet<string>;
  /** Nodes whose `labels` remove the label by which Talos keeps control planes out of load balancers. */
  readonly loadBalancerNodes: ReadonlySet<string>;
  readonly findings: readonly Finding[];
}

export function resolveNodes(tree: MapTree): ResolvedNodes {
  const findings: Finding[] = [];
  const classes = new Map<string, readonly string[]>();
  const classless = new Set<string>();
  const loadBalancerNodes = new Set<string>();
  const nulls = new NullTracker();
  checkClasses(tree, findings);
  const nodes = treeAt(tree, ['nodes']);
  const entries = new Map<string, Entry>();

  for (const [name, entry] of nodes?.kind === 'map' ? nodes.entries : []) {
    const node = entry.value;
    if (node.kind !== 'map') {
      entries.set(name, entry);
      continue;
    }

    const chain = classChain(tree, node, { findings, classless, node: name });
    classes.set(name, chain);
    const mergedNode = mergeNodeLayers(tree, chain, node);
    const label = treeAt(mergedNode, ['labels', NO_LOAD_BALANCER_LABEL]);
    if (label?.kind === 'scalar' && label.value === null) loadBalancerNodes.add(name);
    entries.set(name, { keyWhere: entry.keyWhere, value: finalizeMap(mergedNode, nulls.note) });
    findings.push(...replacedLists([tree, ...classLayers(tree, chain), node]));
  }

  // Nulls in a class are checked through the nodes that use the class.
  const rest = finalizeMap(withoutKeys(tree, ['classes', 'nodes']), nulls.note);
  const settled = new Map(rest.entries);

  for (const key of ['classes', 'nodes']) {
    const entry = tree.entries.get(key);
    if (entry?.value.kind !== 'map') continue;

    const value =
      key === 'nodes'
        ? finalizeMap({ ...entry.value, entries }, nulls.note)
        : finalizeMap(entry.value, () => undefined);
    settled.set(key, { keyWhere: entry.keyWhere, value });
  }

  return {
    tree: { ...rest, entries: settled },
    classes,
    classless,
    loadBalancerNodes,
    findings: [...findings, ...nulls.ineffectiveNullFindings()],
  };
}

/** Tracks nulls by source position, because a null in a class may remove a value on one node and nothing on another. */
class NullTracker {
  readonly #removing = new Set<string>();
  readonly #all = new Map<string, { readonly key: string; readonly where: SourcePosition }>();

  readonly note = (key: string, entry: Entry, removes: boolean): void => {
    const place = `${entry.keyWhere.file}:${entry.keyWhere.line}:${entry.keyWhere.column}`;
    this.#all.set(place, { key: plainKey(key), where: entry.keyWhere });
    if (removes || key === NO_LOAD_BALANCER_LABEL) this.#removing.add(place);
  };

  ineffectiveNullFindings(): readonly Finding[] {
    return [...this.#all].flatMap(([place, { key, where }]) => {
      if (this.#removing.has(place)) return [];

      const message = `\`${key}\` is empty, which removes an inherited value, but nothing is inherited`;
      return [
        {
          ...byRule('null-removes-nothing'),
          message,
          hint: `For an empty map, write \`${key}: {}\`. Otherwise omit the key.`,
          where,
        } satisfies Finding,
      ];
    });
  }
}

interface ReadContext {
  readonly readFile: ReadFile;
  readonly findings: Finding[];
}

interface FileLayer {
  readonly path: string;
  readonly isBase: boolean;
  /** The files that led here, for cycle detection. */
  readonly chain: readonly string[];
  readonly where?: SourcePosition;
}

function readFileLayer(readContext: ReadContext, layer: FileLayer): MapTree | undefined {
  const { path, chain } = layer;
  const place = layer.where === undefined ? {} : { where: layer.where };
  if (chain.includes(path)) {
    readContext.findings.push({
      ...byRule('extends-circle'),
      message: `base files form a cycle: ${[...chain, path].join(' -> ')}`,
      ...place,
    });
    return undefined;
  }

  const text = readContext.readFile(path);
  if (text === undefined) {
    const hint = layer.isBase
      ? `The path under \`extends\` is relative to ${chain.at(-1) ?? 'the file'}.`
      : 'Run `ichor init` to create a cluster file, or specify one with --file PATH.';
    readContext.findings.push({
      ...byRule('file-not-found'),
      message: `${path} cannot be read: there is no such file`,
      hint,
      ...place,
    });

    return undefined;
  }

  const parsed = parseTree(path, text, layer.isBase ? { kind: 'base', file: path } : { kind: 'cluster' });
  readContext.findings.push(...parsed.findings);
  if (parsed.tree === undefined) return undefined;

  reportSetAndAppendConflicts(parsed.tree, readContext.findings);
  let under: MapTree | undefined;

  for (const base of basesOf(parsed.tree)) {
    const basePath = join(dirname(path), base.path);
    const tree = readFileLayer(readContext, {
      path: basePath,
      isBase: true,
      chain: [...chain, path],
      where: base.where,
    });
    if (tree !== undefined) under = under === undefined ? tree : mergeTrees(under, tree);
  }

  const own = withoutKeys(parsed.tree, ['extends']);
  return under === undefined ? own : mergeTrees(under, own);
}

function basesOf(tree: MapTree): readonly { readonly path: string; readonly where: SourcePosition }[] {
  const written = treeAt(tree, ['extends']);
  const items: readonly Tree[] = written === undefined ? [] : written.kind === 'list' ? written.items : [written];

  return items.flatMap((item) =>
    item.kind === 'scalar' && typeof item.value === 'string'
      ? [{ path: item.value, where: item.origin.where ?? fallbackPosition(tree) }]
      : [],
  );
}

/** Reports a key that appears as both `key:` and `key+:` in one map. The first replaces inherited values, and the second appends to them. */
function reportSetAndAppendConflicts(tree: Tree, findings: Finding[]): void {
  if (tree.kind === 'list') for (const item of tree.items) reportSetAndAppendConflicts(item, findings);
  if (tree.kind !== 'map') return;

  for (const [key, entry] of tree.entries) {
    reportSetAndAppendConflicts(entry.value, findings);
    const plain = plainKey(key);
    if (plain === key || !tree.entries.has(plain)) continue;

    const message = `\`${plain}\` and \`${key}\` are in the same map, but an inherited list can only be replaced or extended, not both`;
    findings.push({
      ...byRule('set-and-appended'),
      message,
      hint: `Write one list under \`${key}\` to append, or under \`${plain}\` to replace.`,
      where: entry.keyWhere,
    });
  }
}

function mergeNodeLayers(tree: MapTree, chain: readonly string[], node: MapTree): MapTree {
  let result = pickKeys(tree, MACHINE_KEYS);
  const network = treeAt(tree, ['network']);
  if (network?.kind === 'map') result = mergeTrees(result, pickKeys(network, NETWORK_KEYS));
  for (const layer of classLayers(tree, chain)) result = mergeTrees(result, withoutKeys(layer, ['extends']));
  return mergeTrees(result, node);
}

function classLayers(tree: MapTree, chain: readonly string[]): readonly MapTree[] {
  return chain.flatMap((name) => {
    const found = treeAt(tree, ['classes', name]);
    return found?.kind === 'map' ? [found] : [];
  });
}

function checkClasses(tree: MapTree, findings: Finding[]): void {
  const classes = treeAt(tree, ['classes']);
  if (classes?.kind !== 'map') return;

  for (const [name, { value }] of classes.entries) {
    if (value.kind !== 'map') continue;

    const parent = treeAt(value, ['extends']);
    if (parent?.kind !== 'scalar' || parent.value === null) continue;

    const where = parent.origin.where ?? fallbackPosition(tree);
    if (!classes.entries.has(String(parent.value))) {
      findings.push(unknownClass(tree, String(parent.value), { where, who: `class \`${name}\`` }));
    } else if (chainFrom(tree, name).isCircle) {
      findings.push({
        ...byRule('class-circle'),
        message: `class \`${name}\` extends itself through ${chainFrom(tree, name).names.join(', ')}`,
        where,
      });
    }
  }
}

function classChain(
  tree: MapTree,
  node: MapTree,
  context: { readonly findings: Finding[]; readonly classless: Set<string>; readonly node: string },
): readonly string[] {
  const written = treeAt(node, ['class']);
  if (written?.kind !== 'scalar' || written.value === null) return [];

  const name = String(written.value);
  if (treeAt(tree, ['classes', name]) !== undefined) return chainFrom(tree, name).names;

  const where = written.origin.where ?? fallbackPosition(tree);
  context.findings.push({
    ...unknownClass(tree, name, { where, who: `node \`${context.node}\`` }),
    node: context.node,
  });
  const guess = nearest(name, classNames(tree));
  if (guess === undefined) context.classless.add(context.node);

  return guess === undefined ? [] : chainFrom(tree, guess).names;
}

/** The class and its ancestors, base first. Stops at a cycle. */
function chainFrom(tree: MapTree, start: string): { readonly names: readonly string[]; readonly isCircle: boolean } {
  const names: string[] = [];
  let current: string | undefined = start;

  while (current !== undefined) {
    if (names.includes(current)) return { names, isCircle: true };
    if (treeAt(tree, ['classes', current]) === undefined) break;
    names.unshift(current);
    const parent: Tree | undefined = treeAt(tree, ['classes', current, 'extends']);
    current = parent?.kind === 'scalar' && parent.value !== null ? String(parent.value) : undefined;
  }

  return { names, isCircle: false };
}

function unknownClass(
  tree: MapTree,
  name: string,
  at: { readonly where: SourcePosition; readonly who: string },
): Finding {
  const known = classNames(tree);
  const guess = nearest(name, known);
  const hint =
    guess === undefined ? `Classes of this file: ${known.join(', ') || 'none'}.` : `Did you mean \`${guess}\`?`;

  return {
    ...byRule('unknown-class'),
    message: `${at.who} inherits from class \`${name}\`, which does not exist`,
    hint,
    where: at.where,
  };
}

function classNames(tree: MapTree): readonly string[] {
  const classes = treeAt(tree, ['classes']);
  return classes?.kind === 'map' ? [...classes.entries.keys()] : [];
}

function fallbackPosition(tree: MapTree): SourcePosition {
  return tree.origin.where ?? { file: '', line: 1, column: 1 };
}
