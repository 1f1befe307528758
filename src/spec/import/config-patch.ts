/**
 * Computes the patch that turns one machine config into another. It sets added and changed values, and removes values with `$patch: delete`.
 * If a list only grew, the patch has just the new items, which Talos appends. Any other changed list is deleted and set again.
 */
import { NEWEST } from '../../catalog/versions.ts';
import { VERBATIM_KEYS } from '../../talos/config-values.ts';
import type { Document } from '../../talos/documents-text.ts';
import { documentTable, shapeOf, type FieldShape } from '../../talos/documents/tables.ts';
import { LEGACY_KIND } from '../../talos/settings/setting.ts';
import { isRecord } from '../patch-facts.ts';
import { jsonText } from './draft.ts';
import { asText, type PlainMap } from './plain-yaml.ts';

/** One config value to set or delete. */
export interface Change {
  /** The document that contains the value: `v1alpha1` or `kind/name`. */
  readonly document: string;
  readonly header: PlainMap;
  readonly path: readonly string[];
  readonly kind: 'set' | 'delete';
  readonly value?: unknown;
}

export function configChanges(from: readonly Document[], to: readonly Document[]): readonly Change[] {
  const before = documentsByName(from);
  const after = documentsByName(to);
  const changes: Change[] = [];

  for (const [name, document] of after) {
    const other = before.get(name);
    const at = { document: name, header: headerOf(document), path: [] };
    if (other === undefined) changes.push({ ...at, kind: 'set', value: document.value });
    else compare(at, other.value, document.value, changes);
  }

  for (const [name, document] of before) {
    if (!after.has(name)) changes.push({ document: name, header: headerOf(document), path: [], kind: 'delete' });
  }

  return changes;
}

/** Groups the changes into patches by document. Deletions come before the values that replace them. */
export function patchesOf(changes: readonly Change[]): readonly PlainMap[] {
  const deletes = new Map<string, Record<string, unknown>>();
  const sets = new Map<string, Record<string, unknown>>();

  for (const change of changes) {
    const into = change.kind === 'delete' ? deletes : sets;
    const fragment = into.get(change.document) ?? { ...change.header };
    setAtPath(fragment, change.path, change.kind === 'delete' ? { $patch: 'delete' } : change.value);
    into.set(change.document, fragment);
  }

  return [...deletes.values(), ...sets.values()];
}

function setAtPath(fragment: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [key, ...rest] = path;
  if (key === undefined) {
    if (isRecord(value)) Object.assign(fragment, value);
    return;
  }

  if (rest.length === 0) {
    fragment[key] = value;
    return;
  }

  const inner = fragment[key];
  const child: Record<string, unknown> = isRecord(inner) ? { ...inner } : {};
  setAtPath(child, rest, value);
  fragment[key] = child;
}

function documentsByName(documents: readonly Document[]): ReadonlyMap<string, Document> {
  return new Map(documents.map((document) => [nameOf(document), document]));
}

function nameOf({ kind, name }: Document): string {
  if (kind === undefined) return 'v1alpha1';
  return name === undefined ? kind : `${kind}/${name}`;
}

function headerOf({ apiVersion, kind, name }: Document): PlainMap {
  return {
    ...(apiVersion !== undefined && { apiVersion }),
    ...(kind !== undefined && { kind }),
    ...(name !== undefined && { name }),
  };
}

type ChangeTarget = Pick<Change, 'document' | 'header' | 'path'>;

function compare(at: ChangeTarget, from: unknown, to: unknown, changes: Change[]): void {
  if (jsonText(from) === jsonText(to)) return;

  // In fields that Talos passes through verbatim, an empty list or map is meaningful.
  const isVerbatim = at.path.slice(0, -1).some((key) => VERBATIM_KEYS.test(key));
  const hasKeys = isRecord(to) && Object.keys(to).length > 0;
  if (hasKeys && isReplacedWhole(at)) {
    changes.push({ ...at, kind: 'set', value: to });
    return;
  }

  if (hasKeys && (isRecord(from) || isEmpty(from))) {
    const before = isRecord(from) ? from : {};
    for (const key of new Set([...Object.keys(before), ...Object.keys(to)]))
      compare({ ...at, path: [...at.path, key] }, before[key], to[key], changes);
    return;
  }

  if (isVerbatim && from === undefined && to !== null) {
    changes.push({ ...at, kind: 'set', value: to });
    return;
  }

  if (isEmpty(from) && isEmpty(to)) return;
  if (isEmpty(to)) {
    changes.push({ ...at, kind: 'delete' });
    return;
  }

  if (Array.isArray(from) && Array.isArray(to) && from.length > 0) {
    const grown = !isReplacedWhole(at) && jsonText(to.slice(0, from.length)) === jsonText(from);
    if (!grown) changes.push({ ...at, kind: 'delete' });
    changes.push({ ...at, kind: 'set', value: grown ? to.slice(from.length) : to });
    return;
  }

  changes.push({ ...at, kind: 'set', value: to });
}

/** True for a field, such as the audit policy, whose value a patch replaces. A patch with only the changed part would drop the rest. */
function isReplacedWhole({ header, path: keys }: ChangeTarget): boolean {
  const table = documentTable(NEWEST.minor);
  const root = table.kinds.get(asText(header['kind']) ?? LEGACY_KIND)?.root;

  let shape = table.types.get(root ?? '');
  let field: FieldShape | undefined;

  for (const key of keys) {
    field = shape?.fields.find((candidate) => candidate.key === key);
    shape = field && shapeOf(table, field.type);
  }

  return field?.replace === true;
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null) return true;
  return Array.isArray(value) ? value.length === 0 : isRecord(value) && Object.values(value).every(isEmpty);
}
