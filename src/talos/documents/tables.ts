/**
 * Access to the generated document tables (`src/gen/talos`): which kinds and fields a Talos minor knows, their types, enumerations
 * and merge rules. Facts from Talos' own machinery; nothing here is typed in by hand.
 */
import type { TalosMinor } from '../../catalog/versions.ts';
import { TABLE_TEXTS } from './table-texts.ts';

export interface DocumentTable {
  /** The version of Talos' machinery that the table was read from. */
  readonly machinery: string;
  /** Keyed by kind. The document without a kind is `v1alpha1`. */
  readonly kinds: ReadonlyMap<string, DocumentKind>;
  /** Keyed by Go name (`block.ProvisioningSpec`). */
  readonly types: Shapes;
  /** The protobuf messages that CEL selectors can read, with the CEL type of each field. */
  readonly messages: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** CEL's functions and operators: `argument, argument -> result`, with a dot in front when it is a method. */
  readonly functions: Readonly<Record<string, readonly string[]>>;
  /** The OCI runtime spec, whose overrides must fit its types. */
  readonly runtimeSpec: { readonly root: string; readonly types: Shapes };
}

export type Shapes = Pick<ReadonlyMap<string, TypeShape>, 'get'>;

export interface DocumentKind {
  readonly kind: string;
  /** Empty for the legacy document. */
  readonly apiVersion: string;
  readonly named: boolean;
  /** The name of the document's Go type. */
  readonly root: string;
}

export interface TypeShape {
  /** The Go kind underneath: struct, slice, map, int, uint8, … */
  readonly go: string;
  /** A struct's fields in output order, with inlined types expanded in place. Does not apply to structs with a custom format. */
  readonly fields: readonly FieldShape[];
  /** Set if the struct also accepts and keeps arbitrary keys. */
  readonly rest: TypeRef | undefined;
  /** The element type of a slice or map. */
  readonly element: TypeRef | undefined;
  /** The allowed values of an enumeration. Empty for other types. */
  readonly values: readonly string[];
  /** The type has a custom YAML format, which `fields` does not describe. */
  readonly ownFormat: boolean;
  /** Merges by its own rule (lists by key, sizes, selectors, arguments). */
  readonly ownMerge: boolean;
  /** The type is parsed like its Go kind, but has a custom output format (file modes). */
  readonly ownWrite: boolean;
  /** The key of a struct whose value may be written in place of the whole struct. */
  readonly shorthand?: string;
  /** Set for argument values in releases that write lists but cannot load them. */
  readonly refusesLists?: boolean;
}

export interface FieldShape {
  readonly key: string;
  readonly type: TypeRef;
  readonly omitEmpty: boolean;
  /** A patch's value replaces the whole field instead of being merged in. */
  readonly replace: boolean;
}

export type TypeRef =
  | { readonly kind: 'scalar'; readonly name: ScalarName }
  | { readonly kind: 'any' }
  | { readonly kind: 'list' | 'map' | 'pointer'; readonly of: TypeRef }
  | { readonly kind: 'named'; readonly name: string };

export type ScalarName =
  | 'string'
  | 'bool'
  | 'bytes'
  | 'duration'
  | 'int'
  | 'int8'
  | 'int16'
  | 'int32'
  | 'int64'
  | 'uint'
  | 'uint8'
  | 'uint16'
  | 'uint32'
  | 'uint64'
  | 'float64';

interface RawField {
  readonly key?: string;
  readonly inline?: boolean;
  readonly type: string;
  readonly omitempty?: boolean;
  readonly merge?: string;
}

interface RawShape {
  readonly go: string;
  readonly fields?: readonly RawField[];
  readonly element?: string;
  readonly values?: readonly string[];
  readonly ownFormat?: boolean;
  readonly ownMerge?: boolean;
  readonly ownWrite?: boolean;
  readonly shorthand?: string;
}

interface RawTable {
  readonly machinery: string;
  readonly kinds: readonly {
    readonly kind: string;
    readonly apiVersion?: string;
    readonly named?: boolean;
    readonly root: string;
  }[];
  readonly types: Readonly<Record<string, RawShape>>;
  readonly messages: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly functions: Readonly<Record<string, readonly string[]>>;
  readonly runtimeSpec: { readonly root: string; readonly types: Readonly<Record<string, RawShape>> };
}

/** Caches the parsed table of each minor. */
const tableCache = new Map<TalosMinor, DocumentTable>();

export function documentTable(minor: TalosMinor): DocumentTable {
  const known = tableCache.get(minor);
  if (known !== undefined) return known;
  const table = parseTable(TABLE_TEXTS[minor]);
  tableCache.set(minor, table);
  return table;
}

/** The type behind pointers. */
export function withoutPointer(type: TypeRef): TypeRef {
  return type.kind === 'pointer' ? withoutPointer(type.of) : type;
}

/** The shape of a named type, after dereferencing pointers. Undefined for unnamed types. */
export function shapeOf(table: DocumentTable, type: TypeRef): TypeShape | undefined {
  const bare = withoutPointer(type);
  return bare.kind === 'named' ? table.types.get(bare.name) : undefined;
}

function parseTable(text: string): DocumentTable {
  const raw: RawTable = JSON.parse(text);
  const kinds = raw.kinds.map((kind) => ({
    kind: kind.kind,
    apiVersion: kind.apiVersion ?? '',
    named: kind.named ?? false,
    root: kind.root,
  }));
  let runtimeSpec: DocumentTable['runtimeSpec'] | undefined;

  return {
    machinery: raw.machinery,
    kinds: new Map(kinds.map((kind) => [kind.kind, kind])),
    types: parseShapes(raw.types),
    messages: raw.messages,
    functions: raw.functions,
    get runtimeSpec() {
      return (runtimeSpec ??= { root: raw.runtimeSpec.root, types: parseShapes(raw.runtimeSpec.types) });
    },
  };
}

type RawShapes = Readonly<Record<string, RawShape>>;

/** Parses each shape lazily, because a config uses few of the types. */
function parseShapes(raw: RawShapes): Shapes {
  const shapes = new Map<string, TypeShape>();
  return {
    get(name) {
      if (!shapes.has(name) && Object.hasOwn(raw, name)) shapes.set(name, parseShape(raw, name));
      return shapes.get(name);
    },
  };
}

function parseShape(raw: RawShapes, name: string): TypeShape {
  const shape = raw[name] ?? { go: 'struct' };
  const fields: FieldShape[] = [];
  let rest: TypeRef | undefined;

  for (const field of shape.fields ?? []) {
    if (field.inline !== true) {
      fields.push({
        key: field.key ?? '',
        type: parseTypeRef(field.type),
        omitEmpty: field.omitempty ?? false,
        replace: field.merge === 'replace',
      });
      continue;
    }

    const type = parseTypeRef(field.type);
    if (type.kind === 'map') rest = type.of;
    else if (type.kind === 'named') {
      const inlined = parseShape(raw, type.name);
      fields.push(...inlined.fields);
      rest = inlined.rest ?? rest;
    }
  }

  return {
    go: shape.go,
    fields,
    rest,
    element: shape.element === undefined ? undefined : parseTypeRef(shape.element),
    values: shape.values ?? [],
    ownFormat: shape.ownFormat ?? false,
    ownMerge: shape.ownMerge ?? false,
    ownWrite: shape.ownWrite ?? false,
    shorthand: shape.shorthand,
  };
}

const CONTAINER = /^(list|map|ptr)<(.*)>$/;
const SCALARS: ReadonlySet<string> = new Set<ScalarName>([
  'string',
  'bool',
  'bytes',
  'duration',
  'int',
  'int8',
  'int16',
  'int32',
  'int64',
  'uint',
  'uint8',
  'uint16',
  'uint32',
  'uint64',
  'float64',
]);

function parseTypeRef(text: string): TypeRef {
  if (isScalarName(text)) return { kind: 'scalar', name: text };

  const container = CONTAINER.exec(text);
  if (container !== null) {
    const of = parseTypeRef(container[2] ?? '');
    if (container[1] === 'ptr') return { kind: 'pointer', of };
    return { kind: container[1] === 'list' ? 'list' : 'map', of };
  }

  if (text === 'any') return { kind: 'any' };

  return { kind: 'named', name: text };
}

function isScalarName(text: string): text is ScalarName {
  return SCALARS.has(text);
}
