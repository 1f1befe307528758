/**
 * Validates seccomp profiles, and overrides of the base OCI runtime spec, against that spec's Go types, as Talos does (`json.Unmarshal` into `specs.Spec`). Unknown keys are
 * ignored.
 */
import { documentTable, withoutPointer } from '../../documents/tables.ts';
import type { Shapes, TypeRef } from '../../documents/tables.ts';
import type { GoValue } from '../../values/value.ts';
import { at, entries, text, type Field } from '../field.ts';
import type { RuleContext } from '../rule.ts';

export function baseRuntimeSpec(overrides: Field, context: RuleContext): void {
  checkAgainst(documentTable(context.minor).runtimeSpec.root, overrides, context);
}

export function seccompProfile(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  if (!/^(?!\.\.?$)[\w.-]{1,255}$/.test(text(name)))
    context.error(name, 'the name must be a file name of letters, digits, dots, hyphens and underscores');

  const profile = at(document, 'profile');
  if (!entries(profile).some(([key, action]) => key.toLowerCase() === 'defaultaction' && text(action) !== ''))
    context.error(at(profile, 'defaultAction'), 'profile.defaultAction is required');
  checkAgainst('specs.LinuxSeccomp', profile, context);
}

function checkAgainst(root: string, overrides: Field, context: RuleContext): void {
  const nonJsonField = findNonJsonValue(overrides);
  if (nonJsonField !== undefined) {
    context.error(nonJsonField, 'the value cannot be represented in JSON');
    return;
  }

  const { types } = documentTable(context.minor).runtimeSpec;
  const mismatch = findTypeMismatch({ kind: 'named', name: root }, overrides, types);
  if (mismatch !== undefined) context.error(mismatch.field, `the OCI runtime spec needs ${mismatch.wanted} here`);
}

interface TypeMismatch {
  readonly field: Field;
  readonly wanted: string;
}

/** The first value that does not fit. */
function findTypeMismatch(type: TypeRef, field: Field, shapes: Shapes): TypeMismatch | undefined {
  if (field.value === undefined || field.value === null) return undefined;

  const bare = withoutPointer(type);
  switch (bare.kind) {
    case 'list':
      return listMismatch(bare.of, field, shapes);
    case 'map':
      return firstOf(childrenOf(field), ([, child]) => findTypeMismatch(bare.of, child, shapes)) ?? wantsMap(field);
    case 'named':
      return structMismatch(bare.name, field, shapes);
    case 'scalar':
      return fitsScalar(bare.name, field.value) ? undefined : { field, wanted: `a value of type ${bare.name}` };
    default:
      return undefined;
  }
}

function listMismatch(element: TypeRef, field: Field, shapes: Shapes): TypeMismatch | undefined {
  const { value } = field;
  if (typeof value !== 'object' || value === null || value.kind !== 'list') return { field, wanted: 'a list' };
  return firstOf(value.items, (item, index) =>
    findTypeMismatch(element, { ...field, value: item, path: [...field.path, index] }, shapes),
  );
}

/** Go ignores the case of JSON keys. */
function structMismatch(name: string, field: Field, shapes: Shapes): TypeMismatch | undefined {
  const shape = shapes.get(name);
  if (shape === undefined || shape.go !== 'struct' || shape.ownFormat) return undefined;

  return (
    wantsMap(field) ??
    firstOf(childrenOf(field), ([key, child]) => {
      const known =
        shape.fields.find((one) => one.key === key) ??
        shape.fields.find((one) => one.key.toLowerCase() === key.toLowerCase());
      return known === undefined ? undefined : findTypeMismatch(known.type, child, shapes);
    })
  );
}

function wantsMap(field: Field): TypeMismatch | undefined {
  return isObject(field.value) ? undefined : { field, wanted: 'a map' };
}

function fitsScalar(name: string, value: GoValue): boolean {
  if (name === 'string') return typeof value === 'string' || isTime(value);
  if (name === 'bool') return typeof value === 'boolean';
  if (name === 'bytes')
    return typeof value === 'string' && /^[A-Za-z0-9+/]*={0,2}$/.test(value) && value.length % 4 === 0;
  if (name === 'float64') return typeof value === 'bigint' || isFloat(value);

  const whole = typeof value === 'bigint' ? value : floatAsInteger(value);
  if (whole === undefined) return false;

  const bits = BigInt(/[0-9]+$/.exec(name)?.[0] ?? '64');
  return name.startsWith('u')
    ? whole >= 0n && whole < 2n ** bits
    : whole >= -(2n ** (bits - 1n)) && whole < 2n ** (bits - 1n);
}

/** Converts a float to an integer if JSON would write it without a fraction or exponent. */
function floatAsInteger(value: GoValue): bigint | undefined {
  if (!isFloat(value) || !Number.isInteger(value.value) || Math.abs(value.value) >= 1e21) return undefined;
  return BigInt(value.value);
}

/** Finds a value that JSON cannot represent: a map with non-string keys, or a non-finite number. */
function findNonJsonValue(field: Field): Field | undefined {
  const { value } = field;
  if (typeof value !== 'object' || value === null) return undefined;
  if (value.kind === 'general-map') return field;
  if (value.kind === 'float') return Number.isFinite(value.value) ? undefined : field;
  if (value.kind === 'list')
    return firstOf(value.items, (item, index) =>
      findNonJsonValue({ ...field, value: item, path: [...field.path, index] }),
    );

  return firstOf(childrenOf(field), ([, child]) => findNonJsonValue(child));
}

function childrenOf(field: Field): readonly (readonly [string, Field])[] {
  const { value } = field;
  if (!isObject(value)) return [];
  const entries = value.kind === 'map' ? value.entries : value.fields;
  return [...entries].map(([key, child]) => [key, { ...field, value: child, path: [...field.path, key] }] as const);
}

function isObject(value: GoValue | undefined): value is Extract<GoValue & object, { readonly kind: 'map' | 'struct' }> {
  return typeof value === 'object' && value !== null && (value.kind === 'map' || value.kind === 'struct');
}

function isFloat(value: GoValue): value is Extract<GoValue & object, { readonly kind: 'float' }> {
  return typeof value === 'object' && value !== null && value.kind === 'float';
}

function isTime(value: GoValue): boolean {
  return typeof value === 'object' && value !== null && value.kind === 'time';
}

function firstOf<Item, Found>(
  list: readonly Item[],
  inspect: (item: Item, index: number) => Found | undefined,
): Found | undefined {
  for (const [index, item] of list.entries()) {
    const found = inspect(item, index);
    if (found !== undefined) return found;
  }
  return undefined;
}
