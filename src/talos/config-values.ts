/**
 * The documents of machine configs as plain values. The nodes of a cluster share most of theirs word for word, so each text is parsed
 * once, however many configs hold it and however often they are looked at.
 */
import { createMemo } from '../base/once.ts';
import { fieldsOf, isRecord, textField } from '../base/record.ts';
import { NEWEST } from '../catalog/versions.ts';
import type { YamlNode } from './yaml/node.ts';
import { parseDocuments } from './yaml/parse.ts';
import { plainValue } from './yaml/plain.ts';

/** A hundred nodes have some fifteen documents in common and four of their own. A service looks at all nodes in turn: with too little room it would find none. */
const TEXTS_KEPT = 16_384;
const known = createMemo<readonly unknown[] | undefined>(TEXTS_KEPT);

/** In their order, without empty ones; undefined when the text is not YAML. The result is shared and must not be changed. */
export function configValues(config: string): readonly unknown[] | undefined {
  const values: unknown[] = [];
  // At the beginning of a line this always separates documents, even in the midst of a quoted text.
  for (const text of config.split(/^---\n/m)) {
    const read = known(text, () => readValues(text));
    if (read === undefined) return undefined;
    values.push(...read);
  }
  return values;
}

function readValues(text: string): readonly unknown[] | undefined {
  let documents: readonly YamlNode[];
  try {
    documents = parseDocuments(text, NEWEST.minor);
  } catch {
    return undefined;
  }
  const values = documents.map(plainValue).filter((value) => value !== null);
  for (const value of values) markSettings(value, false);
  return values;
}

/** Talos hands what is under these keys on as it is: there `[]` is not the default, and `emptyDir: {}` is a volume. */
export const VERBATIM =
  /^(extraConfig|config|configuration|baseRuntimeSpecOverrides|overrides|auditPolicy|pods?|webhook)$/;
/** The kind of an encryption key. */
const MARKERS: ReadonlySet<string> = new Set(['nodeID', 'tpm']);
const emptySettings = new WeakSet<object>();

function markSettings(value: unknown, isVerbatim: boolean): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    if (typeof inner !== 'object' || inner === null) continue;
    if (Object.keys(inner).length > 0) markSettings(inner, isVerbatim || VERBATIM.test(key));
    else if (isVerbatim || MARKERS.has(key)) emptySettings.add(inner);
  }
}

/** A `[]` or `{}` of `configValues` that says something. */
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

/** Talos drops what is empty when it writes a config again. An empty item of a list stays: its place counts. */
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

/** Whether nothing of the value is left without what is empty. */
export function isEmpty(value: unknown): boolean {
  if (isEmptySetting(value)) return false;
  if (Array.isArray(value)) return value.length === 0;
  return isRecord(value) ? Object.values(value).every(isEmpty) : value === undefined || value === null;
}

/** Whether both are equal without what is empty. Configs are compared at every look at a node: so nothing is copied for it. */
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

/** The place of an empty item counts, and so does what it is. */
function isSameItem(one: unknown, other: unknown): boolean {
  return isSameValue(one, other) && (!isEmpty(one) || JSON.stringify(one) === JSON.stringify(other));
}
