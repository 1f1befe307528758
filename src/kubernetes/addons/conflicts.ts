/** Classifies fields that others wrote in an add-on's objects: edits, which Ichor keeps, or defaults from the add-on's operator. */
import { IchorError } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import { objects, text } from '../objects.ts';
import type { FieldConflict, LiveObject, Manifest } from '../port.ts';
import { objectText, type ObjectReference } from './manifests.ts';
import { FIELD_MANAGER } from './owner.ts';

/** Whether an apply can conflict at all. */
export function hasOtherWriters({ metadata }: LiveObject): boolean {
  return objects(metadata['managedFields']).some(
    (entry) => text(entry, 'manager') !== FIELD_MANAGER && text(entry, 'subresource') !== 'status',
  );
}

/**
 * An operator that fills defaults into a list owns the whole list, also the entries that a person has added. So a list that would get shorter
 * counts as an edit: Calico deletes an IP pool that leaves its list.
 */
export function isDefault(
  { manager, field }: FieldConflict,
  operator: string | undefined,
  { object, live }: { readonly object: Manifest; readonly live: LiveObject | undefined },
): boolean {
  const keys = field.split('.').slice(1);
  return manager === operator && lengthAt(live, keys) <= lengthAt(object, keys);
}

export function editText(object: ObjectReference, fields: readonly FieldConflict[]): string {
  const who = [...new Set(fields.map(({ manager }) => manager))].join(', ');
  const what = fields.map(({ field }) => field).join(', ');
  return `${objectText(object)}: ${who} has changed ${what} since Ichor applied it`;
}

export function conflictError(addon: string, object: ObjectReference, fields: readonly FieldConflict[]): IchorError {
  return new IchorError('refused', editText(object, fields), {
    hint: `To keep that, put it into the cluster file. To have the file's value back, run it again with \`--confirm overwrite:addon/${addon}\`.`,
  });
}

/** 0 for anything but a list. */
function lengthAt(value: unknown, [key, ...rest]: readonly string[]): number {
  if (key !== undefined) return lengthAt(fieldsOf(value)[key], rest);
  return Array.isArray(value) ? value.length : 0;
}
