/**
 * Compares a live object with its manifest. The API server fills in defaults and normalizes values, so a difference counts as an edit only if
 * `managedFields` names another writer for it, or if an entry that the server never drops is gone.
 */
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { map, objects, parse, text } from '../objects.ts';
import type { FieldConflict, LiveObject, Manifest } from '../port.ts';
import { FIELD_MANAGER, HELM_MANAGER } from './owner.ts';

/** The editor reported for a removed field, since Kubernetes does not record who removed it. */
export const UNKNOWN_EDITOR = 'somebody';

interface Ownership {
  readonly manager: string;
  readonly isEditor: boolean;
  /** The part of `fieldsV1` below the current field. */
  readonly tree: Fields;
}

interface Field {
  readonly path: string;
  readonly owners: readonly Ownership[];
}

/** `operator` is the field manager of the add-on's operator, whose writes do not count as edits. */
export function editedFields(wanted: Manifest, live: LiveObject, operator?: string): readonly FieldConflict[] {
  const trusted = new Set([FIELD_MANAGER, HELM_MANAGER, 'kube-controller-manager', operator]);
  const owners = objects(live.metadata['managedFields']).map((entry) => {
    const manager = text(entry, 'manager') ?? UNKNOWN_EDITOR;
    return { manager, isEditor: !trusted.has(manager), tree: map(entry, 'fieldsV1') };
  });
  return editsAt(contentOf(wanted), live, { path: '', owners: owners.filter(({ tree }) => !isEmpty(tree)) });
}

/** True if the live object lacks a value of the manifest. Field ownership is ignored. */
export function differsFrom(wanted: Manifest, live: LiveObject): boolean {
  return !isContained(contentOf(wanted), live);
}

function contentOf(manifest: Manifest): Fields {
  const { status: _, apiVersion: __, ...content } = manifest;
  return content;
}

function editsAt(wanted: unknown, live: unknown, field: Field): readonly FieldConflict[] {
  const { path, owners } = field;
  const isSetting = path.startsWith('.data.') && wanted !== null;

  // An empty value, such as `caBundle`, is a placeholder that a controller fills in.
  if (isEmpty(wanted) && !isSetting) return [];
  if (live === undefined && path !== '.data')
    return (isSetting && wanted !== '') || path.endsWith(']') ? [{ field: path, manager: UNKNOWN_EDITOR }] : [];

  const editor = owners.find(({ isEditor, tree }) => isEditor && isEmpty(tree));
  if (editor !== undefined) return isContained(wanted, live) ? [] : [{ field: path, manager: editor.manager }];
  if (Array.isArray(wanted)) return editedItems(objects(wanted), objects(live), field);

  return Object.entries(fieldsOf(wanted)).flatMap(([key, value]) =>
    editsAt(value, fieldsOf(live)[key], { path: `${path}.${key}`, owners: ownersOfField(owners, `f:${key}`) }),
  );
}

/** `managedFields` names the items of a merged list by their keys: `k:{"name":"agent"}`. */
function editedItems(wanted: readonly Fields[], live: readonly Fields[], field: Field): readonly FieldConflict[] {
  const names = field.owners.flatMap(({ tree }) => Object.keys(tree).filter((name) => name.startsWith('k:')));
  const keys = Object.keys(parse(names[0]?.slice(2) ?? '{}'));

  return wanted.flatMap((item) => {
    const given = keys.filter((key) => !isEmpty(item[key]));
    const isSame = (other: Fields): boolean => given.every((key) => other[key] === item[key]);
    if (given.length === 0) return [];

    return editsAt(item, live.find(isSame), {
      path: `${field.path}[${given.map((key) => `${key}=${JSON.stringify(item[key])}`).join(',')}]`,
      owners: ownersOfField(field.owners, names.find((name) => isSame(parse(name.slice(2)))) ?? ''),
    });
  });
}

function ownersOfField(owners: readonly Ownership[], name: string): readonly Ownership[] {
  return owners.flatMap((owner) => (name in owner.tree ? { ...owner, tree: map(owner.tree, name) } : []));
}

function isContained(wanted: unknown, live: unknown): boolean {
  if (wanted === null || wanted === undefined) return true;
  if (live === undefined || live === null) return isEmpty(wanted) || wanted === false || wanted === 0;
  if (isRecord(wanted)) return Object.entries(wanted).every(([key, value]) => isContained(value, fieldsOf(live)[key]));
  if (!Array.isArray(wanted)) return wanted === live || JSON.stringify(wanted) === live;

  return (
    Array.isArray(live) && live.length === wanted.length && wanted.every((item, at) => isContained(item, live[at]))
  );
}

function isEmpty(value: unknown): boolean {
  return (
    value === undefined ||
    value === null ||
    value === '' ||
    (typeof value === 'object' && Object.keys(value).length === 0)
  );
}
