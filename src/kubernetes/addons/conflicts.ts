/** Classifies fields that others wrote in an add-on's objects: edits, which Ichor keeps, or defaults from the add-on's operator. */
import { IchorError } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import { objects, text } from '../objects.ts';
import type { FieldConflict, LiveObject, Manifest } from '../port.ts';
import { objectText, type ObjectReference } from './manifests.ts';
import { FIELD_MANAGER } from './owner.ts';

/** True if another field manager has written to the object, so that an apply could conflict. */
export function hasOtherWriters({ metadata }: LiveObject): boolean {
  return objects(metadata['managedFields']).some(
    (entry) => text(entry, 'manager') !== FIELD_MANAGER && text(entry, 'subresource') !== 'status',
  );
}

/**
 * True if a conflicting field is just a default set by the operator. An operator that fills in a list owns all of it, including entries added
 * by hand. Shortening a list therefore counts as overwriting an edit: Calico deletes any IP pool that is removed from its list.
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
    hint: `To keep the edit, add it to the cluster file. To overwrite the edit, rerun the command with \`--confirm overwrite:addon/${addon}\`.`,
  });
}

/** The length of the list at this path, or 0 if the value there is not a list. */
function lengthAt(value: unknown, [key, ...rest]: readonly string[]): number {
  if (key !== undefined) return lengthAt(fieldsOf(value)[key], rest);
  return Array.isArray(value) ? value.length : 0;
}
