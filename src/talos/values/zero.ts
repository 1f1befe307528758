/**
 * Zero values of types, and which values `omitempty` leaves out: Go's rules, and Talos' own `IsZero` methods where they differ.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { DocumentTable, FieldShape, TypeRef, TypeShape } from '../documents/tables.ts';
import { isZeroCustomType, zeroOf } from './own-format.ts';
import { fieldsByKey, shapeNamed } from './read.ts';
import type { GoStruct, GoValue } from './value.ts';
import { EMPTY_STRUCT, isStruct } from './value.ts';

export interface TypeContext {
  readonly minor: TalosMinor;
  readonly table: DocumentTable;
}

/** The value of a variable of the type before anything is read into it. */
export function zeroValue(type: TypeRef, context: TypeContext): GoValue {
  if (type.kind === 'scalar') {
    if (type.name === 'bytes') return null;
    if (type.name === 'string') return '';
    if (type.name === 'bool') return false;
    return type.name === 'float64' ? { kind: 'float', value: 0 } : 0n;
  }

  if (type.kind !== 'named') return null;

  const shape = shapeNamed(type.name, context.table);
  if (shape.element !== undefined) return null;
  if (shape.ownFormat || shape.ownWrite) return zeroOf({ name: type.name, shape, minor: context.minor });

  return EMPTY_STRUCT;
}

/** Whether YAML's `omitempty` leaves the value out. */
export function isOmitted(field: FieldShape, value: GoValue, context: TypeContext): boolean {
  return field.omitEmpty && !isEmptyButWritten(field, value, context) && isEmptyForYaml(field.type, value, context);
}

function isEmptyForYaml(type: TypeRef, value: GoValue, context: TypeContext): boolean {
  if (type.kind === 'pointer' || type.kind === 'any') return value === null;

  if (type.kind === 'named') {
    const shape = shapeNamed(type.name, context.table);
    if (shape.element === undefined && (shape.ownFormat || shape.ownWrite)) {
      return isZeroCustomType({ name: type.name, shape, minor: context.minor }, value);
    }
    if (isStruct(value)) return isEmptyStruct(type.name, shape, value, context);
  }

  return isPlainlyZero(value);
}

/** True for a zero scalar, or an empty list or map. */
export function isPlainlyZero(value: GoValue): boolean {
  if (value === null || value === '' || value === false || value === 0n) return true;
  if (typeof value !== 'object') return false;
  if (value.kind === 'list') return value.items.length === 0;
  if (value.kind === 'map') return value.entries.size === 0;
  if (value.kind === 'general-map') return value.entries.length === 0;
  return value.kind === 'float' && value.value === 0;
}

/** From 1.14 on, an explicitly empty list of search domains is written out (`SearchDomainList.IsZero`). */
function isEmptyButWritten(field: FieldShape, value: GoValue, context: TypeContext): boolean {
  return field.key === 'domains' && field.replace && value !== null && isAtLeastMinor(context.minor, '1.14');
}

function isEmptyStruct(name: string, shape: TypeShape, value: GoStruct, context: TypeContext): boolean {
  if (value.unknown !== undefined) return false;
  if (value.fields.size === 0) return true;

  const considered = isAtLeastMinor(context.minor, '1.12') ? CONSIDERED_FIELDS.get(name) : undefined;
  const fields = fieldsByKey(shape);

  for (const [key, inner] of value.fields) {
    if (considered !== undefined && !considered.has(key)) continue;
    const field = fields.get(key);
    if (field === undefined || isEmptyButWritten(field, inner, context)) return false;
    if (!isEmptyForYaml(field.type, inner, context)) return false;
  }

  return true;
}

/** The only fields that each type's `IsZero` checks, from 1.12 on. If these are empty, the whole struct is omitted. */
const CONSIDERED_FIELDS: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ['block.EncryptionSpec', new Set(['provider', 'keys'])],
  ['runtime.ProvisioningSpec', new Set(['diskSelector'])],
  ['storage.ProvisioningSpec', new Set(['volumeSelector'])],
]);
