/** Finds list elements that a patch duplicated, which suggests that it was applied twice. */
import type { GoStruct, GoValue } from '../values/value.ts';
import type { PatchedDocument } from './strategic.ts';
import { isSame } from './strategic.ts';

/** Returns the paths of lists that gained a duplicate element. */
export function repeatedElements(
  before: readonly PatchedDocument[],
  after: readonly PatchedDocument[],
): readonly string[] {
  const paths: string[] = [];
  for (const [index, document] of after.entries()) {
    // Untouched documents keep their identity, and usually their index.
    if (document.kind !== 'typed' || before[index] === document || before.includes(document)) continue;

    const old = before.find((other) => isSame(other, document));
    const root =
      document.documentKind === 'v1alpha1'
        ? []
        : [document.name === '' ? document.documentKind : `${document.documentKind} ${document.name}`];
    compareStructs(old?.kind === 'typed' ? old.value : undefined, document.value, root, paths);
  }

  return paths;
}

function compareStructs(before: GoStruct | undefined, after: GoStruct, path: readonly string[], paths: string[]): void {
  for (const [key, value] of after.fields) {
    const old = before?.fields.get(key);
    // Most values are unchanged, so skip them before allocating a path.
    if (old !== value) compareValues(old, value, [...path, key], paths);
  }
}

function compareValues(before: GoValue | undefined, after: GoValue, path: readonly string[], paths: string[]): void {
  if (typeof after !== 'object' || after === null) return;

  const old = typeof before === 'object' && before !== null ? before : undefined;
  if (after.kind === 'struct') compareStructs(old?.kind === 'struct' ? old : undefined, after, path, paths);

  if (after.kind === 'map') {
    const entries = old?.kind === 'map' ? old.entries : undefined;
    for (const [key, value] of after.entries)
      if (entries?.get(key) !== value) compareValues(entries?.get(key), value, [...path, key], paths);
  }

  if (after.kind !== 'list') return;

  const oldItems = old?.kind === 'list' ? old.items : [];
  if (maxRepeatCount(after.items) > Math.max(1, maxRepeatCount(oldItems))) paths.push(path.join('.'));
  for (const [index, item] of after.items.entries())
    if (oldItems[index] !== item) compareValues(oldItems[index], item, [...path, `[${index}]`], paths);
}

function maxRepeatCount(items: readonly GoValue[]): number {
  if (items.length < 2) return items.length;

  const counts = new Map<string, number>();
  for (const item of items) {
    const key = JSON.stringify(comparableForm(item));
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }

  return Math.max(0, ...counts.values());
}

function comparableForm(value: GoValue): unknown {
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return value;
  if (value.kind === 'list') return value.items.map(comparableForm);
  if (value.kind === 'general-map')
    return value.entries.map(([key, inner]) => [comparableForm(key), comparableForm(inner)]);
  if (value.kind !== 'struct' && value.kind !== 'map') return value;

  const entries = value.kind === 'struct' ? value.fields : value.entries;
  return [...entries]
    .toSorted(([left], [right]) => (left < right ? -1 : 1))
    .map(([key, inner]) => [key, comparableForm(inner)]);
}
