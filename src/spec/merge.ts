/**
 * How layers of the spec combine: maps merge, scalars and lists replace, `key+:` appends to an inherited list, `null`
 * removes. `patches` are never merged; they are concatenated in layer order.
 */
import type { Entry, ListTree, MapTree, Tree } from './tree.ts';
import { isNull, plainKey } from './tree.ts';

/**
 * Merges `over` onto `under`. An unmatched `null` or `key+` is kept, because another layer may still be merged underneath; `finalizeTree` clears
 * them at the end.
 */
export function mergeTrees(under: MapTree, over: MapTree): MapTree {
  const entries = new Map(under.entries);
  for (const [key, entry] of over.entries) {
    const plain = plainKey(key);
    const below = entries.get(plain) ?? entries.get(`${plain}+`);
    if (key !== plain || plain === 'patches') {
      appendEntry(entries, plain, { over: entry, isExact: entries.has(plain) || key === plain });
      continue;
    }

    entries.delete(`${plain}+`);
    entries.set(plain, { keyWhere: entry.keyWhere, value: mergeValues(below?.value, entry.value) });
  }

  return { kind: 'map', entries, origin: over.origin };
}

/** Called for every dropped null. `removes` is true if the null removed an inherited value. */
export type NullWatcher = (key: string, entry: Entry, removes: boolean) => void;

/** Drops null entries and renames `key+` to `key`. */
export function finalizeMap(tree: MapTree, onNull: NullWatcher): MapTree {
  const entries = new Map<string, Entry>();
  for (const [key, entry] of tree.entries) {
    if (isNull(entry.value)) onNull(key, entry, entry.value.kind === 'scalar' && entry.value.removes === true);
    else entries.set(plainKey(key), { keyWhere: entry.keyWhere, value: finalizeTree(entry.value, onNull) });
  }
  return { ...tree, entries };
}

function finalizeTree(tree: Tree, onNull: NullWatcher): Tree {
  if (tree.kind === 'scalar') return tree;
  // Inside a list nothing is inherited: a null there is just an empty value.
  if (tree.kind === 'list') return { ...tree, items: tree.items.map((item) => finalizeTree(item, () => undefined)) };
  return finalizeMap(tree, onNull);
}

/** A map with only the given keys (and their `+` forms). */
export function pickKeys(tree: MapTree, keys: readonly string[]): MapTree {
  const wanted = new Set(keys);
  return { ...tree, entries: new Map([...tree.entries].filter(([key]) => wanted.has(plainKey(key)))) };
}

export function withoutKeys(tree: MapTree, keys: readonly string[]): MapTree {
  const unwanted = new Set(keys);
  return { ...tree, entries: new Map([...tree.entries].filter(([key]) => !unwanted.has(plainKey(key)))) };
}

function mergeValues(below: Tree | undefined, over: Tree): Tree {
  if (below === undefined) return over;
  if (over.kind === 'scalar' && over.value === null)
    return { ...over, removes: below.kind !== 'scalar' || below.value !== null || below.removes === true };
  return below.kind === 'map' && over.kind === 'map' ? mergeTrees(below, over) : over;
}

interface AppendOptions {
  readonly over: Entry;
  /** True if this or a lower layer uses the plain key, so the result is the complete list and no longer an append. */
  readonly isExact: boolean;
}

function appendEntry(entries: Map<string, Entry>, plain: string, { over, isExact }: AppendOptions): void {
  const below = entries.get(plain) ?? entries.get(`${plain}+`);
  entries.delete(plain);
  entries.delete(`${plain}+`);
  const inherited = below === undefined || isNull(below.value) || isNull(over.value) ? [] : itemsOf(below.value);
  const value: Tree = isNull(over.value)
    ? mergeValues(below?.value, over.value)
    : listOf([...inherited, ...itemsOf(over.value)], over);
  entries.set(isExact ? plain : `${plain}+`, { keyWhere: over.keyWhere, value });
}

function itemsOf(tree: Tree): readonly Tree[] {
  return tree.kind === 'list' ? tree.items : [tree];
}

function listOf(items: readonly Tree[], entry: Entry): ListTree {
  return { kind: 'list', items, origin: entry.value.origin };
}
