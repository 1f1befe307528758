/**
 * A YAML file as a tree that records each value's source position and layer. See the schema for the keys, `merge.ts` for layering and
 * `parse-tree.ts` for parsing.
 */
import type { SourcePosition } from '../base/errors.ts';
import type { Layer, Origin, WrittenPatch } from './model.ts';

export type Tree = MapTree | ListTree | ScalarTree;
export type ScalarValue = string | number | bigint | boolean | null;

export interface MapTree {
  readonly kind: 'map';
  readonly entries: ReadonlyMap<string, Entry>;
  readonly origin: Origin;
}

export interface Entry {
  /** The key's position, used to report unknown keys. */
  readonly keyWhere: SourcePosition;
  readonly value: Tree;
}

export interface ListTree {
  readonly kind: 'list';
  readonly items: readonly Tree[];
  readonly origin: Origin;
}

export interface ScalarTree {
  readonly kind: 'scalar';
  readonly value: ScalarValue;
  /** True if this is a null that removed an inherited value. */
  readonly removes?: boolean;
  /** Set if this is the text of a patch written as inline YAML. */
  readonly written?: WrittenPatch;
  readonly origin: Origin;
}

/** The keys and list indices from the root of a file to a value. */
export type Path = readonly (string | number)[];

/** The tree at a path; a key that was written with a trailing `+` is found by its plain name too. */
export function treeAt(tree: Tree, path: Path): Tree | undefined {
  let current: Tree | undefined = tree;
  for (const key of path) current = current === undefined ? undefined : childOf(current, key);
  return current;
}

/** The source position of a path's last key. */
export function keyWhereAt(tree: Tree, path: Path): SourcePosition | undefined {
  const parent = treeAt(tree, path.slice(0, -1));
  const key = String(path.at(-1));
  if (parent?.kind !== 'map') return undefined;
  return (parent.entries.get(key) ?? parent.entries.get(`${key}+`))?.keyWhere;
}

/** The value as plain data: without nulls, and with `key+` under its plain name. */
export function plainValue(tree: Tree): unknown {
  if (tree.kind === 'scalar') return tree.value;
  if (tree.kind === 'list') return tree.items.map(plainValue);
  const entries = [...tree.entries].filter(([, { value }]) => !isNull(value));
  // Avoid assignment, because a key may be `__proto__`.
  return Object.fromEntries(entries.map(([key, { value }]) => [plainKey(key), plainValue(value)]));
}

export function plainKey(key: string): string {
  return key.endsWith('+') ? key.slice(0, -1) : key;
}

export function isNull(tree: Tree | undefined): boolean {
  return tree?.kind === 'scalar' && tree.value === null;
}

/** Returns the layer that a path belongs to. Paths outside `classes` and `nodes` belong to `outer`. */
export function layerOf(outer: Layer, path: Path): Layer {
  const [section, name] = path;
  if (section === 'classes' && name !== undefined) return { kind: 'class', name: String(name) };
  if (section === 'nodes' && name !== undefined) return { kind: 'node', name: String(name) };
  return outer;
}

/** True if the path is a `patches` list at cluster, class or node level. */
export function isPatchList(path: Path): boolean {
  const depth = path[0] === 'classes' || path[0] === 'nodes' ? 3 : 1;
  return path.length === depth && plainKey(String(path.at(-1))) === 'patches';
}

function childOf(tree: Tree, key: string | number): Tree | undefined {
  if (tree.kind === 'list') return tree.items[Number(key)];
  if (tree.kind === 'map') return (tree.entries.get(String(key)) ?? tree.entries.get(`${key}+`))?.value;
  return undefined;
}
