/**
 * Writes as kube-apiserver handles them: the owner of each field, conflicts between managers, and fields that are removed when their last
 * owner drops them.
 */
import { createMemo } from '../../base/once.ts';
import { isRecord } from '../../base/record.ts';
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import {
  fieldsOf,
  fieldText,
  fromTree,
  mergeFields,
  toTree,
  valueAt,
  withoutField,
  type FieldPath,
} from './field-sets.ts';

export interface Writer {
  readonly manager: string;
  /** A timestamp in Kubernetes' format. */
  readonly time: string;
}

interface Entry {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly time: string;
  readonly fields: readonly FieldPath[];
}

export interface Conflict {
  /** The path of the conflicting field, such as `.spec.replicas`. */
  readonly field: string;
  readonly manager: string;
}

export type ApplyResult = { readonly object: Tree } | { readonly conflicts: readonly Conflict[] };

/** Server-side apply. */
export function serverSideApply(live: Tree | undefined, sent: Tree, writer: Writer, force: boolean): ApplyResult {
  const base = live ?? {};
  const entries = readManagedFields(base);
  const own = entries.find(({ manager, operation }) => manager === writer.manager && operation === 'Apply');
  const others = entries.filter((entry) => entry !== own);
  const fields = fieldsOf(sent);
  const changed = [...fields].filter((field) => {
    const present = valueAt(base, field);
    return present !== undefined && present !== valueAt(sent, field);
  });
  const conflicts = changed.flatMap((field) =>
    others.flatMap((entry) =>
      entry.fields.includes(field) ? [{ field: fieldText(field), manager: entry.manager }] : [],
    ),
  );
  if (conflicts.length > 0 && !force) return { conflicts };

  const left = others.map((entry) => ({ ...entry, fields: entry.fields.filter((field) => !changed.includes(field)) }));
  // Do not prune a map that was previously applied empty and now has entries.
  const isFilled = (field: FieldPath): boolean =>
    [...fields].some((other) => other.startsWith(`${field.slice(0, -1)},`));
  const dropped = (own?.fields ?? []).filter(
    (field) => !fields.has(field) && !isFilled(field) && !left.some((entry) => entry.fields.includes(field)),
  );
  const merged = mergeFields(base, sent);
  const object = dropped.reduce(withoutField, isRecord(merged) ? merged : {});
  const isSame =
    own !== undefined && JSON.stringify([...own.fields].toSorted()) === JSON.stringify([...fields].toSorted());
  const entry: Entry = {
    manager: writer.manager,
    operation: 'Apply',
    time: isSame && changed.length === 0 ? own.time : writer.time,
    fields: [...fields],
  };

  return { object: withEntries(object, [...left, entry]) };
}

/** Handles any write other than server-side apply. The writer becomes the owner of each field that it changes. */
export function recordUpdateOwnership(before: Tree | undefined, after: Tree, { manager, time }: Writer): Tree {
  const base = before ?? {};
  const present = fieldsOf(after);
  const changed = [...present].filter((field) => valueAt(base, field) !== valueAt(after, field));
  const entries = readManagedFields(after);
  const own = entries.find((entry) => entry.manager === manager && entry.operation === 'Update');
  const others = entries
    .filter((entry) => entry !== own)
    .map((entry) => ({
      ...entry,
      fields: entry.fields.filter((field) => present.has(field) && !changed.includes(field)),
    }));
  if (changed.length === 0) return withEntries(after, [...others, ...(own === undefined ? [] : [own])]);

  const fields = [...new Set([...(own?.fields ?? []).filter((field) => present.has(field)), ...changed])];
  return withEntries(after, [...others, { manager, operation: 'Update', time, fields }]);
}

function readManagedFields(object: Tree): readonly Entry[] {
  return listAt(object, 'metadata', 'managedFields').flatMap((entry): readonly Entry[] => {
    const manager = textAt(entry, 'manager');
    if (manager === undefined) return [];

    return [
      {
        manager,
        operation: textAt(entry, 'operation') === 'Apply' ? 'Apply' : 'Update',
        time: textAt(entry, 'time') ?? '',
        fields: fieldsOfTrees.get(treeAt(entry, 'fieldsV1')) ?? fromTree(treeAt(entry, 'fieldsV1')),
      },
    ];
  });
}

/** Memoized, since a Lease is written every few seconds with the same fields. */
const trees = createMemo<Tree>(256);
const fieldsOfTrees = new WeakMap<Tree, readonly FieldPath[]>();

function cachedFieldTree(fields: readonly FieldPath[]): Tree {
  return trees(fields.join(), () => {
    const tree = toTree(fields);
    fieldsOfTrees.set(tree, fromTree(tree));
    return tree;
  });
}

function withEntries(object: Tree, entries: readonly Entry[]): Tree {
  const managedFields = entries
    .filter(({ fields, operation }) => fields.length > 0 || operation === 'Apply')
    .map(({ manager, operation, time, fields }) => ({
      manager,
      operation,
      apiVersion: textAt(object, 'apiVersion') ?? '',
      time,
      fieldsType: 'FieldsV1',
      fieldsV1: cachedFieldTree(fields),
    }));
  return { ...object, metadata: { ...treeAt(object, 'metadata'), managedFields } };
}
