/**
 * Field ownership sets, as kube-apiserver stores them in `managedFields` (sigs.k8s.io/structured-merge-diff). Fields are owned at the leaves,
 * and list items by key, such as a container's name. A list without known keys is owned as a whole.
 */
import { isRecord } from '../../base/record.ts';
import type { Tree } from '../machine/tree.ts';

/** The path to a field, as a JSON array of segments: `["f:spec","f:containers","k:{\"name\":\"web\"}","f:image"]`. */
export type FieldPath = string;

/** The merge keys that identify a list's items, by list name. A list may have several candidate sets of keys. */
const LIST_KEYS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  containers: [['name']],
  initContainers: [['name']],
  volumes: [['name']],
  env: [['name']],
  imagePullSecrets: [['name']],
  volumeMounts: [['mountPath']],
  ports: [
    ['containerPort', 'protocol'],
    ['port', 'protocol'],
  ],
  ownerReferences: [['uid']],
  hostAliases: [['ip']],
  topologySpreadConstraints: [['topologyKey', 'whenUnsatisfiable']],
};

/** The fields that a submitted object sets. Its name, kind and namespace have no owner. */
export function fieldsOf(object: Tree): ReadonlySet<FieldPath> {
  const { apiVersion: _, kind: __, metadata, status: ___, ...rest } = object;
  const named = isRecord(metadata) ? ownMetadata(metadata) : {};
  return new Set(leafPaths({ ...rest, ...(Object.keys(named).length === 0 ? {} : { metadata: named }) }, []));
}

function ownMetadata({ labels, annotations, finalizers, ownerReferences }: Tree): Tree {
  const own = { labels, annotations, finalizers, ownerReferences };
  return Object.fromEntries(Object.entries(own).filter(([, value]) => value !== undefined));
}

function leafPaths(value: unknown, path: readonly string[]): readonly FieldPath[] {
  if (isRecord(value)) {
    const entries = Object.entries(value).filter(([, item]) => item !== undefined);
    if (entries.length === 0) return path.length === 0 ? [] : [JSON.stringify(path)];
    return entries.flatMap(([key, item]) => leafPaths(item, [...path, `f:${key}`]));
  }

  const keys = Array.isArray(value) ? mergeKeysOf(path.at(-1) ?? '', value) : undefined;
  if (!Array.isArray(value) || keys === undefined) return [JSON.stringify(path)];

  return value.flatMap((item) => leafPaths(item, [...path, itemKey(item, keys)]));
}

function mergeKeysOf(field: string, items: readonly unknown[]): readonly string[] | undefined {
  return LIST_KEYS[field.replace(/^f:/, '')]?.find(
    ([first = '']) => items.length > 0 && items.every((item) => isRecord(item) && item[first] !== undefined),
  );
}

function itemKey(item: unknown, keys: readonly string[]): string {
  const values = keys.map((key) => [key, isRecord(item) ? (item[key] ?? DEFAULTS[key]) : undefined] as const);
  return `k:${JSON.stringify(Object.fromEntries(values))}`;
}

const DEFAULTS: Readonly<Record<string, string>> = { protocol: 'TCP' };

/** The value at a path, as JSON; undefined where there is none. */
export function valueAt(object: Tree, field: FieldPath): string | undefined {
  let current: unknown = object;
  for (const segment of segmentsOf(field)) current = child(current, segment);
  return current === undefined ? undefined : JSON.stringify(current);
}

function child(value: unknown, segment: string): unknown {
  if (segment.startsWith('f:')) return isRecord(value) ? value[segment.slice(2)] : undefined;
  return Array.isArray(value) ? value.find((item) => isItem(item, segment)) : undefined;
}

function isItem(item: unknown, segment: string): boolean {
  const keys = Object.keys(JSON.parse(segment.slice(2)));
  return itemKey(item, keys) === segment;
}

/** Merges maps recursively and keyed lists by key. All other values are replaced. */
export function mergeFields(base: unknown, over: unknown, field = ''): unknown {
  if (isRecord(base) && isRecord(over))
    return {
      ...base,
      ...Object.fromEntries(
        Object.entries(over).map(([key, value]) => [key, mergeFields(base[key], value, key)] as const),
      ),
    };

  if (!Array.isArray(base) || !Array.isArray(over)) return over;

  const keys = mergeKeysOf(field, over);
  if (keys === undefined || mergeKeysOf(field, base) !== keys) return over;

  const known = new Set(base.map((item) => itemKey(item, keys)));
  const merged = base.map((item) =>
    mergeFields(item, over.find((other) => itemKey(other, keys) === itemKey(item, keys)) ?? {}),
  );

  return [...merged, ...over.filter((item) => !known.has(itemKey(item, keys)))];
}

/** Removes a field, and any parents that become empty. */
export function withoutField(object: Tree, field: FieldPath): Tree {
  const left = without(object, segmentsOf(field));
  return isRecord(left) ? left : {};
}

function without(value: unknown, [segment, ...rest]: readonly string[]): unknown {
  if (segment === undefined) return undefined;

  const below = child(value, segment);
  if (below === undefined) return value;

  const left = without(below, rest);
  const isGone = left === undefined || (isRecord(left) && Object.keys(left).length === 0);
  if (Array.isArray(value)) {
    // Removing a list item's key removes the whole item.
    const items = value.flatMap((item) =>
      isItem(item, segment) ? (isGone || !isItem(left, segment) ? [] : [left]) : [item],
    );
    return items.length === 0 ? undefined : items;
  }

  if (!isRecord(value)) return value;

  const { [segment.slice(2)]: _, ...others } = value;
  return isGone ? others : { ...value, [segment.slice(2)]: left };
}

/** Formats a field path, such as `.spec.replicas` or `.spec.containers[name="web"].image`. */
export function fieldText(field: FieldPath): string {
  return segmentsOf(field)
    .map((segment) => {
      if (segment.startsWith('f:')) return `.${segment.slice(2)}`;
      const keys = Object.entries(JSON.parse(segment.slice(2)));
      return `[${keys.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(',')}]`;
    })
    .join('');
}

/** Converts field paths to the `fieldsV1` format. */
export function toTree(fields: Iterable<FieldPath>): Tree {
  let tree: Tree = {};
  for (const field of fields) tree = insertPath(tree, segmentsOf(field));
  return tree;
}

function insertPath(tree: Tree, [segment, ...rest]: readonly string[]): Tree {
  if (segment === undefined) return tree;
  const below = tree[segment];
  return { ...tree, [segment]: insertPath(isRecord(below) ? below : {}, rest) };
}

export function fromTree(tree: unknown, path: readonly string[] = []): readonly FieldPath[] {
  if (!isRecord(tree) || Object.keys(tree).length === 0) return path.length === 0 ? [] : [JSON.stringify(path)];
  return Object.entries(tree).flatMap(([segment, below]) => fromTree(below, [...path, segment]));
}

function segmentsOf(field: FieldPath): readonly string[] {
  const segments: unknown = JSON.parse(field);
  return Array.isArray(segments) ? segments.map(String) : [];
}
