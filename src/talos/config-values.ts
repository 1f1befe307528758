/** Parses machine config documents into plain values. Nodes share most of their documents, so each distinct text is parsed only once. */
import { createMemo } from '../base/once.ts';
import { fieldsOf, isRecord, textField } from '../base/record.ts';
import type { YamlNode } from './yaml/node.ts';
import { parseOfAnyTalos } from './yaml/parse.ts';
import { plainValue } from './yaml/plain.ts';

/**
 * Nodes share about fifteen documents and have four of their own each. A service cycles through all nodes, so a cache that is too small would
 * never hit.
 */
const MAX_CACHED_TEXTS = 16_384;
const valuesCache = createMemo<readonly unknown[] | undefined>(MAX_CACHED_TEXTS);

/** Returns the non-empty documents in order, or undefined for invalid YAML. The result is shared and must not be modified. */
export function configValues(config: string): readonly unknown[] | undefined {
  const values: unknown[] = [];
  // `---` at the start of a line always separates documents, even inside a quoted string.
  for (const text of config.split(/^---\n/m)) {
    const read = valuesCache(text, () => readValues(text));
    if (read === undefined) return undefined;
    values.push(...read);
  }

  return values;
}

function readValues(text: string): readonly unknown[] | undefined {
  let documents: readonly YamlNode[];
  try {
    documents = parseOfAnyTalos(text);
  } catch {
    return undefined;
  }

  const values = documents.map(plainValue).filter((value) => value !== null);
  for (const value of values) markMeaningfulEmpties(value, false);
  return values;
}

/** Talos passes the values under these keys through unchanged, so empty values such as `[]` or `emptyDir: {}` are meaningful. */
export const VERBATIM_KEYS =
  /^(extraConfig|config|configuration|baseRuntimeSpecOverrides|overrides|auditPolicy|pods?|webhook)$/;
/** Keys whose empty map selects a type of encryption key. */
const KEY_TYPE_MARKERS: ReadonlySet<string> = new Set(['nodeID', 'tpm']);
const emptySettings = new WeakSet<object>();

function markMeaningfulEmpties(value: unknown, isVerbatim: boolean): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    if (typeof inner !== 'object' || inner === null) continue;
    if (Object.keys(inner).length > 0) markMeaningfulEmpties(inner, isVerbatim || VERBATIM_KEYS.test(key));
    else if (isVerbatim || KEY_TYPE_MARKERS.has(key)) emptySettings.add(inner);
  }
}

/** True for a `[]` or `{}` from `configValues` that is meaningful. */
export function isEmptySetting(value: unknown): boolean {
  return typeof value === 'object' && value !== null && emptySettings.has(value);
}

/** `v1alpha1` for Talos' first document, which has no kind; else `Kind` or `Kind/name`. */
export function documentName(document: unknown): string {
  const fields = fieldsOf(document);
  const kind = textField(fields, 'kind');
  const name = textField(fields, 'name');
  return kind === undefined ? 'v1alpha1' : name === undefined ? kind : `${kind}/${name}`;
}

/** Drops empty values, as Talos does when it rewrites a config. Empty list items stay, because positions matter. */
export function withoutEmpty(value: unknown): unknown {
  if (isEmptySetting(value)) return value;
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((item) => withoutEmpty(item) ?? item);
  if (!isRecord(value)) return value ?? undefined;

  const entries = Object.entries(value).flatMap(([key, inner]) => {
    const kept = withoutEmpty(inner);
    return kept === undefined ? [] : [[key, kept] as const];
  });

  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** True if the value contains only empty values. */
export function isEmpty(value: unknown): boolean {
  if (isEmptySetting(value)) return false;
  if (Array.isArray(value)) return value.length === 0;
  return isRecord(value) ? Object.values(value).every(isEmpty) : value === undefined || value === null;
}

/** Compares two values, ignoring empty ones. Avoids copying, because it runs at every observation of a node. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, index) => isSameItem(item, other[index]));
  if (!isRecord(one) || !isRecord(other)) return isEmpty(one) && isEmpty(other);

  return (
    Object.entries(one).every(([key, inner]) => isSameValue(inner, other[key])) &&
    Object.entries(other).every(([key, inner]) => key in one || isEmpty(inner))
  );
}

/** Empty list items must match exactly. */
function isSameItem(one: unknown, other: unknown): boolean {
  return isSameValue(one, other) && (!isEmpty(one) || JSON.stringify(one) === JSON.stringify(other));
}
