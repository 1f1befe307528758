/**
 * A document value with its path, so that rules can read fields concisely and report where a problem is. Unset fields read as their zero
 * value, as in Talos.
 */
import type { DecodedDocument } from '../documents/decode.ts';
import type { GoUrl, GoValue } from '../values/value.ts';

export type Path = readonly (string | number)[];

export interface Field {
  readonly value: GoValue | undefined;
  readonly path: Path;
  /** The field's document. Undefined only if that document is missing. */
  readonly owner: DecodedDocument | undefined;
}

/** Returns a nested field, which is unset if any parent is unset. */
export function at(field: Field, ...keys: readonly string[]): Field {
  let current = field;
  for (const key of keys) current = { ...current, value: childOf(current.value, key), path: [...current.path, key] };
  return current;
}

/** Elements of a list; none when it is unset. */
export function items(field: Field): readonly Field[] {
  if (!isKind(field.value, 'list')) return [];
  return field.value.items.map((value, index) => ({ ...field, value, path: [...field.path, index] }));
}

/** Entries of a map or of free-form data. */
export function entries(field: Field): readonly (readonly [key: string, value: Field])[] {
  const map = isKind(field.value, 'map')
    ? field.value.entries
    : isKind(field.value, 'struct')
      ? field.value.fields
      : new Map();
  return [...map].map(([key, value]) => [key, { ...field, value, path: [...field.path, key] }] as const);
}

export function text(field: Field): string {
  return typeof field.value === 'string' ? field.value : '';
}

export function integer(field: Field): number {
  return typeof field.value === 'bigint' ? Number(field.value) : 0;
}

export function isTrue(field: Field): boolean {
  return field.value === true;
}

/** True if the field is present and not null, like a non-nil pointer, list or map in Talos. */
export function isSet(field: Field): boolean {
  return field.value !== undefined && field.value !== null;
}

/** Returns undefined for an unset URL, but not for an empty string. */
export function url(field: Field): GoUrl | undefined {
  return isKind(field.value, 'url') ? field.value : undefined;
}

/** True if the field equals its Go zero value. */
export function isZero(field: Field): boolean {
  const { value } = field;
  if (value === undefined || value === null || value === '' || value === 0n) return true;
  if (typeof value !== 'object') return false;
  if (value.kind === 'size') return value.bytes === null && value.percentage === null;
  return value.kind === 'struct' && [...value.fields.values()].every((inner) => isZero({ ...field, value: inner }));
}

function childOf(value: GoValue | undefined, key: string): GoValue | undefined {
  if (isKind(value, 'struct')) return value.fields.get(key);
  return isKind(value, 'map') ? value.entries.get(key) : undefined;
}

function isKind<Kind extends (GoValue & object)['kind']>(
  value: GoValue | undefined,
  kind: Kind,
): value is Extract<GoValue & object, { readonly kind: Kind }> {
  return typeof value === 'object' && value !== null && value.kind === kind;
}
