/**
 * Merges two values of a type as Talos' strategic merge does (`pkg/machinery/config/merge`): the right side over the left.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { FieldShape, TypeRef, TypeShape } from '../documents/tables.ts';
import { shapeNamed } from '../values/read.ts';
import type { GoMap, GoStruct, GoValue } from '../values/value.ts';
import { isList, isMap, isStruct } from '../values/value.ts';
import { isPlainlyZero, zeroValue } from '../values/zero.ts';
import { mergeFreeFormMaps } from './merge-any.ts';
import { isKeyedList, mergeKeyedList } from './merge-lists.ts';
import { mergeCustomType } from './merge-own.ts';
import type { MergePosition } from './merge-place.ts';

function mergeValue(type: TypeRef, left: GoValue, right: GoValue, place: MergePosition): GoValue {
  switch (type.kind) {
    case 'pointer': {
      if (right === null) return left;
      if (left === null) return right;
      // Talos 1.11 ignores a zero value behind a pointer.
      return mergeValue(type.of, left, right, { ...place, overwrites: isAtLeastMinor(place.context.minor, '1.12') });
    }
    case 'list':
      return mergeList(left, right, place);
    case 'map':
      return mergeMap(type.of, left, right, place);
    case 'scalar':
      if (type.name === 'bytes') return right === null ? left : right;
      return type.name === 'bool' || place.overwrites || !isPlainlyZero(right) ? right : left;
    case 'any':
      return right === null ? left : right;
    case 'named':
      return mergeNamed(type.name, left, right, place);
  }
}

export function mergeStruct(shape: TypeShape, left: GoStruct, right: GoStruct, place: MergePosition): GoStruct {
  if (shape.rest !== undefined && shape.fields.length === 0) return mergeFreeForm(left, right, place);
  if (place.replaces) return right.fields.size === 0 && right.unknown === undefined ? left : right;

  let fields: Map<string, GoValue> | undefined;
  for (const field of shape.fields) {
    const merged = mergeField(field, left, right, place);
    if (merged === undefined || merged === left.fields.get(field.key)) continue;
    fields ??= new Map(left.fields);
    fields.set(field.key, merged);
  }

  if (right.unknown === undefined && left.unknown === undefined) {
    // Return the same object if unchanged, so that its cached encoding is reused and comparison is free.
    return fields === undefined ? left : { ...left, fields };
  }

  // A key is either typed or unknown, never both. The right side decides.
  const carried = new Map([...(left.unknown ?? [])].filter(([key]) => !right.fields.has(key)));
  const typed = new Map([...(fields ?? left.fields)].filter(([key]) => right.unknown?.has(key) !== true));
  const unknown = mergeUnknown(carried, right.unknown ?? new Map());
  return { kind: 'struct', fields: typed, ...(unknown.size > 0 && { unknown }) };
}

/** Merges unknown fields: maps merge by key, and other values are replaced. */
function mergeUnknown(left: GoMap['entries'], right: GoMap['entries']): GoMap['entries'] {
  const merged = new Map(left);
  for (const [key, value] of right) {
    const before = left.get(key);
    const areMaps = isMap(before) && isMap(value);
    merged.set(key, areMaps ? { kind: 'map', entries: mergeUnknown(before.entries, value.entries) } : value);
  }

  return merged;
}

/** Returns undefined if nothing changes. Unmergeable types are visited even when unset on both sides, so that they are rejected. */
function mergeField(field: FieldShape, left: GoStruct, right: GoStruct, place: MergePosition): GoValue | undefined {
  const rightValue = right.fields.get(field.key);
  const leftValue = left.fields.get(field.key);
  const isUnset = rightValue === undefined && leftValue === undefined;
  if (rightValue === undefined && isKeptWhenOmitted(field.type)) return undefined;
  if (isUnset && place.context.quiet.isSkippable(field.type)) return undefined;

  const { context } = place;
  const before = leftValue ?? zeroValue(field.type, context);
  const over = rightValue ?? zeroValue(field.type, context);
  const merge = (): GoValue =>
    mergeValue(field.type, before, over, {
      ...place,
      path: [...place.path, field.key],
      replaces: field.replace,
      overwrites: false,
    });
  const merged = context.memo === undefined ? merge() : context.memo.merged(field, before, over, merge);

  return isUnset ? undefined : merged;
}

/** True if omitting a field of this type keeps the left value: nil-able types, and scalars other than bool. */
function isKeptWhenOmitted(type: TypeRef): boolean {
  return type.kind === 'scalar' ? type.name !== 'bool' : type.kind !== 'named';
}

function mergeNamed(name: string, left: GoValue, right: GoValue, place: MergePosition): GoValue {
  const shape = shapeNamed(name, place.context.table);
  if (isKeyedList(name)) return mergeKeyedList(name, { left, right }, place, mergeValue);
  if (shape.element !== undefined && shape.go === 'map') {
    return shape.ownMerge ? mergeArguments(left, right) : mergeMap(shape.element, left, right, place);
  }

  if (shape.element !== undefined) return mergeList(left, right, place);
  if (shape.ownFormat || shape.ownWrite)
    return mergeCustomType({ name, shape, minor: place.context.minor }, left, right, place);
  if (isStruct(left) && isStruct(right)) return mergeStruct(shape, left, right, place);

  return right;
}

function mergeList(left: GoValue, right: GoValue, place: MergePosition): GoValue {
  if (!isList(right)) return left;
  if (place.replaces || !isList(left)) return right;
  return { kind: 'list', items: [...left.items, ...right.items] };
}

function mergeMap(element: TypeRef, left: GoValue, right: GoValue, place: MergePosition): GoValue {
  if (!isMap(right)) return left;
  if (place.replaces || !isMap(left)) return right;
  if (element.kind === 'any')
    return { kind: 'map', entries: mergeFreeFormMaps(left.entries, right.entries, place.path) };

  const entries = new Map(left.entries);
  for (const [key, value] of right.entries) {
    const before = left.entries.get(key);
    const inner = { ...place, path: [...place.path, key], replaces: false, overwrites: false };
    entries.set(key, before === undefined || before === null ? value : mergeValue(element, before, value, inner));
  }

  return { kind: 'map', entries };
}

/** Merges component arguments. An argument in the patch replaces the one with the same name. */
function mergeArguments(left: GoValue, right: GoValue): GoValue {
  if (!isMap(right) || right.entries.size === 0) return left;
  const before: GoMap = isMap(left) ? left : { kind: 'map', entries: new Map() };
  return { kind: 'map', entries: new Map([...before.entries, ...right.entries]) };
}

function mergeFreeForm(left: GoStruct, right: GoStruct, place: MergePosition): GoStruct {
  if (right.fields.size === 0) return left;
  if (place.replaces || left.fields.size === 0) return right;
  return { kind: 'struct', fields: mergeFreeFormMaps(left.fields, right.fields, place.path) };
}
