/**
 * Decodes a YAML tree into one of Talos' document types, as strictly as Talos does: unknown keys, wrong value types and
 * duplicate keys are errors.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { DocumentTable, FieldShape, TypeRef, TypeShape } from '../documents/tables.ts';
import { keyAsFieldName, resolveAlias, isNull } from '../yaml/node.ts';
import type { MapNode, YamlNode } from '../yaml/node.ts';
import { readCustomType } from './own-format.ts';
import { isMergeKey, mergedEntries, readAny, rejectDuplicateKeys, isDroppedMergeValue } from './read-any.ts';
import { mismatch, readScalar } from './read-scalar.ts';
import type { GoStruct, GoValue } from './value.ts';
import { isList, isStruct } from './value.ts';
import { UnknownKeyError } from './unknown-key.ts';
import { LineError } from '../yaml/line-error.ts';

export interface ReadContext {
  readonly minor: TalosMinor;
  readonly patch: number;
  readonly table: DocumentTable;
  /** Keeps fields that this minor does not know instead of refusing them: for a Talos newer than Ichor knows. */
  readonly keepsUnknown: boolean;
  /** Also keeps a value of another type in a known field. Only a new minor may change a field's type. */
  readonly keepsOtherTypes: boolean;
}

/** Decodes a YAML node as the given Go type. Returns undefined if the node is null and the type cannot be nil. */
function readValue(type: TypeRef, node: YamlNode, context: ReadContext): GoValue | undefined {
  if (isNull(node)) return isNillable(type, context) ? null : undefined;
  if (isDroppedMergeValue(node, context.minor) && !takesText(type, context)) return droppedValue(type, context);

  switch (type.kind) {
    case 'any':
      return readAny(node, context.minor);
    case 'pointer':
      return readValue(type.of, node, context) ?? null;
    case 'list':
      return readList(type.of, node, context);
    case 'map':
      return readMap(type.of, node, context);
    case 'scalar': {
      if (type.name === 'bytes') return readBytes(node, context);
      const target = resolveAlias(node);
      if (target.kind !== 'scalar') throw mismatch(node, expectedTypeText(type.name));
      return readScalar(type.name, target, context.minor);
    }
    case 'named':
      return readNamed(type.name, shapeNamed(type.name, context.table), node, context);
  }
}

export function readStruct(shape: TypeShape, node: YamlNode, context: ReadContext): GoStruct {
  const target = resolveAlias(node);
  if (target.kind !== 'map') throw mismatch(node, 'a map');
  if (shape.rest !== undefined && shape.fields.length === 0) return readFreeForm(shape.rest, target, context);

  rejectDuplicateKeys(target);
  const fields = new Map<string, GoValue>();
  const unknown = new Map<string, GoValue>();
  const known = fieldsByKey(shape);

  for (const { key, value } of target.entries) {
    const word = keyAsFieldName(key);
    const field = known.get(word);
    if (field === undefined) {
      if (!context.keepsUnknown) throw new UnknownKeyError(key, word);
      unknown.set(word, readAny(value, context.minor));
      continue;
    }

    const read = context.keepsUnknown ? readOrKeep(field.type, value, context) : readValue(field.type, value, context);
    if (read === KEPT) unknown.set(word, readAny(value, context.minor));
    else if (read !== undefined) fields.set(word, read);
  }

  return unknown.size === 0 ? { kind: 'struct', fields } : { kind: 'struct', fields, unknown };
}

/** Marks a value that only a newer Talos may accept, such as a new enum value or a list instead of a string. */
const KEPT = Symbol('kept');

function readOrKeep(type: TypeRef, node: YamlNode, context: ReadContext): GoValue | undefined | typeof KEPT {
  try {
    return readValue(type, node, context);
  } catch (error) {
    const isInvalid = error instanceof IchorError && error.code === 'invalid-input';
    if (isInvalid && (context.keepsOtherTypes || mayBeNewValue(type, node, context))) return KEPT;

    throw error;
  }
}

/** A patch release may give a type with a format of its own, such as an enum, a new value. */
function mayBeNewValue(type: TypeRef, node: YamlNode, context: ReadContext): boolean {
  const target = resolveAlias(node);
  const inItems = (of: TypeRef): boolean =>
    target.kind === 'seq' && target.items.every((item) => mayBeNewValue(of, item, context));
  const inEntries = (of: TypeRef): boolean =>
    target.kind === 'map' && target.entries.every(({ value }) => mayBeNewValue(of, value, context));

  switch (type.kind) {
    case 'pointer':
      return mayBeNewValue(type.of, node, context);
    case 'list':
      return inItems(type.of);
    case 'map':
      return inEntries(type.of);
    case 'named': {
      const { element, go, ownFormat } = shapeNamed(type.name, context.table);
      if (element === undefined) return Boolean(ownFormat) && target.kind !== 'map';

      return go === 'map' ? inEntries(element) : inItems(element);
    }
    case 'any':
    case 'scalar':
      return false;
  }
}

export function shapeNamed(name: string, table: DocumentTable): TypeShape {
  const shape = table.types.get(name);
  if (shape === undefined) throw new IchorError('internal', `the document tables do not describe the type ${name}`);
  return shape;
}

const keyed = new WeakMap<TypeShape, ReadonlyMap<string, FieldShape>>();

export function fieldsByKey(shape: TypeShape): ReadonlyMap<string, FieldShape> {
  const known = keyed.get(shape);
  if (known !== undefined) return known;
  const byKey = new Map(shape.fields.map((field) => [field.key, field]));
  keyed.set(shape, byKey);
  return byKey;
}

function readNamed(name: string, shape: TypeShape, node: YamlNode, context: ReadContext): GoValue | undefined {
  if (shape.element !== undefined && shape.go === 'map') return readMap(shape.element, node, context);
  if (shape.element !== undefined) {
    const list = readList(shape.element, node, context);
    return name.endsWith('.ClusterInlineManifests') ? trimmedManifests(list) : list;
  }

  if (shape.ownFormat || shape.ownWrite) return readCustomType({ name, shape, minor: context.minor }, node);

  const target = resolveAlias(node);
  if (shape.shorthand !== undefined && target.kind === 'scalar')
    return { kind: 'struct', fields: new Map([[shape.shorthand, readScalar('string', target, context.minor)]]) };

  return readStruct(shape, node, context);
}

function readList(element: TypeRef, node: YamlNode, context: ReadContext): GoValue {
  const target = resolveAlias(node);
  if (target.kind !== 'seq') throw mismatch(node, 'a list');

  const items: GoValue[] = [];
  for (const item of target.items) {
    if (element.kind === 'pointer' && isNull(item) && isAtLeastMinor(context.minor, '1.14'))
      throw nullElementError(item);
    if (isDroppedMergeValue(item, context.minor) && !takesText(element, context)) continue;
    // Null elements are dropped, except in lists of pointers or lists, where they become nil.
    const read = readValue(element, item, context);
    if (read !== undefined) items.push(read);
  }

  return { kind: 'list', items };
}

function readMap(element: TypeRef, node: YamlNode, context: ReadContext): GoValue {
  const target = resolveAlias(node);
  if (target.kind !== 'map') throw mismatch(node, 'a map');

  const entries = new Map<string, GoValue>();
  for (const { key, value } of mapEntries(element, target, context)) {
    if (isNull(key) || (isDroppedMergeValue(value, context.minor) && !takesText(element, context))) continue;

    const keyTarget = resolveAlias(key);
    if (keyTarget.kind !== 'scalar') throw mismatch(key, 'a string key');
    if (element.kind === 'pointer' && isNull(value) && isAtLeastMinor(context.minor, '1.14'))
      throw nullElementError(value);

    const word = readScalar('string', keyTarget, context.minor);
    if (typeof word === 'string')
      entries.set(word, readValue(element, value, context) ?? zeroElement(element, context));
  }

  return { kind: 'map', entries };
}

/** In a typed map, `<<` is allowed only before 1.14, and only with an alias as its value. */
function mapEntries(element: TypeRef, node: MapNode, context: ReadContext): MapNode['entries'] {
  if (element.kind === 'any' || !node.entries.some(({ key }) => isMergeKey(key))) {
    rejectDuplicateKeys(node);
    return element.kind === 'any' ? mergedEntries(node) : node.entries;
  }

  for (const { key, value } of node.entries) {
    const isRefused = isMergeKey(key) && (value.kind !== 'alias' || isAtLeastMinor(context.minor, '1.14'));
    if (isRefused) throw new LineError(key.at.line, '<< is not allowed here; write the values out');
  }

  return mergedEntries(node);
}

function readFreeForm(rest: TypeRef, node: MapNode, context: ReadContext): GoStruct {
  const fields = new Map<string, GoValue>();
  for (const { key, value } of mergedEntries(node)) {
    if (isNull(key)) continue;
    const target = resolveAlias(key);
    if (target.kind !== 'scalar') throw mismatch(key, 'a string key');
    const word = readScalar('string', target, context.minor);
    if (typeof word === 'string') fields.set(word, readValue(rest, value, context) ?? null);
  }

  return { kind: 'struct', fields };
}

function readBytes(node: YamlNode, context: ReadContext): GoValue {
  const target = resolveAlias(node);
  if (target.kind !== 'seq') throw mismatch(node, 'a list of numbers');
  return readList({ kind: 'scalar', name: 'uint8' }, target, context);
}

function isNillable(type: TypeRef, context: ReadContext): boolean {
  if (type.kind === 'named') {
    const shape = shapeNamed(type.name, context.table);
    return shape.go === 'slice' || shape.go === 'map';
  }
  return type.kind !== 'scalar' || type.name === 'bytes';
}

/** True if the type reads an unquoted `<<` as a string. For other types, Talos 1.14 drops the value (`isDroppedMergeValue`). */
function takesText(type: TypeRef, context: ReadContext): boolean {
  if (type.kind === 'pointer') return takesText(type.of, context);
  if (type.kind === 'scalar') return type.name === 'string';
  if (type.kind !== 'named') return false;
  const shape = shapeNamed(type.name, context.table);
  return shape.shorthand !== undefined || (shape.ownFormat && !shape.ownWrite && shape.element === undefined);
}

/** The value left by a dropped `<<`. A pointer points to its type's zero value. */
function droppedValue(type: TypeRef, context: ReadContext): GoValue | undefined {
  if (type.kind !== 'pointer') return undefined;
  if (type.of.kind === 'scalar' || type.of.kind === 'named') return zeroElement(type.of, context);
  return null;
}

function zeroElement(element: TypeRef, context: ReadContext): GoValue {
  if (element.kind === 'scalar') return element.name === 'bool' ? false : element.name === 'string' ? '' : 0n;
  if (element.kind !== 'named') return null;
  const shape = shapeNamed(element.name, context.table);
  if (shape.ownWrite) return 0n;

  return shape.go === 'struct' && !shape.ownFormat ? { kind: 'struct', fields: new Map() } : null;
}

/** Talos cuts line breaks and tabs off the front of inline manifests when it reads them. */
function trimmedManifests(list: GoValue): GoValue {
  if (!isList(list)) return list;

  const items = list.items.map((item) => {
    const contents = isStruct(item) ? item.fields.get('contents') : undefined;
    if (!isStruct(item) || typeof contents !== 'string') return item;
    return { ...item, fields: new Map(item.fields).set('contents', contents.replace(/^[\t\n\v\f\r]+/, '')) };
  });

  return { kind: 'list', items };
}

function nullElementError(node: YamlNode): IchorError {
  return new LineError(node.at.line, 'a null element is not allowed here');
}

function expectedTypeText(name: string): string {
  if (name === 'string') return 'a string';
  return name === 'bool' ? 'true or false' : `a value of type ${name}`;
}
