/**
 * The JSON Schema of the cluster file, for editors. It is generated from the loader's schema, plus the layering syntax
 * (`key+` appends to an inherited list, `null` removes).
 */
import { isRecord } from '../base/record.ts';
import * as z from 'zod';
import type { FeatureDefinition, FeatureOption } from '../catalog/features/feature.ts';
import { FEATURES } from '../catalog/features/features.ts';
import { HARDWARE } from '../catalog/hardware/hardware.ts';
import { KEYS } from '../reference/keys/keys.ts';
import { SCHEMA_URL } from './schema-url.ts';
import { documentSchema } from './schema/document.ts';
import { schemaKeys } from './schema/keys.ts';

type Json = string | number | boolean | null | readonly Json[] | { readonly [key: string]: Json };
type JsonObject = Readonly<Record<string, Json>>;

/** Uses draft 7, which the YAML language server supports best. */
export function clusterJsonSchema(): JsonObject {
  const generated: unknown = z.toJSONSchema(documentSchema, { target: 'draft-7', io: 'input', unrepresentable: 'any' });
  const schema = withLayeringSyntax(withDescriptions(asJson(generated)));
  if (!isRecord(schema)) return {};
  // Only `ichor` is required, because a base file may supply everything else.
  return { ...schema, $id: SCHEMA_URL, required: ['ichor'] };
}

/** The text of `schema/cluster.schema.json`. */
export function clusterJsonSchemaText(): string {
  return `${JSON.stringify(clusterJsonSchema(), null, 2)}\n`;
}

/** Gives each key the description and default of its reference entry. A shared definition is described where it is first used. */
function withDescriptions(root: Json): Json {
  if (!isRecord(root) || !isRecord(root['definitions'])) return root;

  const { definitions: plain, ...top } = root;
  const entries = new Map(schemaKeys().map(({ path, entry }) => [path, KEYS[entry]]));
  const definitions: Record<string, Json> = { ...plain };
  const seen = new Set<string>();
  const describeKey = (schema: Json, path: string): Json => {
    const inner = walk(schema, path);
    const entry = entries.get(path);
    if (entry === undefined || !isRecord(inner)) return inner;
    const description = /^(none|required)/.test(entry[1]) ? entry[0] : `${entry[0]} Default: ${entry[1]}.`;
    // Draft 7 ignores the siblings of a $ref.
    return '$ref' in inner ? { description, allOf: [inner] } : { ...inner, description };
  };
  const below = (keyword: string, value: Json, path: string): Json => {
    if (keyword === 'properties' && isRecord(value)) {
      const prefix = path === '' ? '' : `${path}.`;
      return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, describeKey(one, prefix + key)]));
    }

    if (keyword === 'items') return walk(value, `${path}[]`);
    if (keyword === 'additionalProperties') return walk(value, `${path}.NAME`);

    return Array.isArray(value) && keyword.endsWith('Of') ? value.map((one) => walk(one, path)) : value;
  };
  const walk = (schema: Json, path: string): Json => {
    if (!isRecord(schema)) return schema;
    const name = typeof schema['$ref'] === 'string' ? schema['$ref'].replace('#/definitions/', '') : undefined;
    if (name !== undefined && !seen.has(name) && seen.add(name))
      definitions[name] = walk(definitions[name] ?? {}, path);
    return Object.fromEntries(Object.entries(schema).map(([keyword, value]) => [keyword, below(keyword, value, path)]));
  };
  const whole = walk(top, '');

  return isRecord(whole) ? { ...whole, definitions } : root;
}

/** Adds the layering syntax to every object: `key+` for lists, and `null` for optional keys. */
function withLayeringSyntax(schema: Json): Json {
  if (Array.isArray(schema)) return schema.map(withLayeringSyntax);
  if (!isRecord(schema)) return schema;

  const inner = Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, withLayeringSyntax(value)]));
  const { properties, required } = inner;
  if (!isRecord(properties)) return inner;

  const needed = Array.isArray(required) ? required : [];
  const extended: Record<string, Json> = {};

  for (const [key, value] of Object.entries(properties)) {
    const known =
      key === 'hardware' ? withHardwareCompletions(value) : key === 'features' ? withFeatures(value) : value;
    extended[key] = needed.includes(key) ? known : nullable(known);
    if (!needed.includes(key) && key !== 'extends' && isList(value))
      extended[`${key}+`] = { ...(isRecord(known) ? known : {}), description: `Appends to the inherited \`${key}\`.` };
  }

  return { ...inner, properties: extended };
}

function nullable(schema: Json): Json {
  if (!isRecord(schema)) return schema;

  const { description, anyOf, ...rest } = schema;

  if (typeof schema['type'] === 'string' && schema['enum'] === undefined && schema['const'] === undefined)
    return { ...schema, type: [schema['type'], 'null'] };

  const branches =
    Array.isArray(anyOf) && Object.keys(rest).length === 0 ? anyOf : [anyOf === undefined ? rest : { ...rest, anyOf }];
  return { ...(description !== undefined && { description }), anyOf: [...branches, { type: 'null' }] };
}

/** Adds the catalogue's profile names as completions for `hardware`. */
function withHardwareCompletions(schema: Json): Json {
  return isRecord(schema) ? { ...schema, items: { type: 'string', enum: HARDWARE.map(({ name }) => name) } } : schema;
}

/** Adds the catalogue's features and their options. Like the loader, the schema rejects any other feature name. */
function withFeatures(schema: Json): Json {
  if (!isRecord(schema)) return schema;
  const { propertyNames: _, ...rest } = schema;
  const properties = Object.fromEntries(FEATURES.map((definition) => [definition.name, featureSchema(definition)]));
  return { ...rest, properties, additionalProperties: false };
}

/** Options that every feature takes, defined once. */
const SHARED_FEATURE_OPTIONS: JsonObject = Object.fromEntries(
  ['nodes', 'nodes+', 'after', 'install'].map((key) => [
    key,
    { $ref: `#/definitions/feature/anyOf/1/properties/${key}` },
  ]),
);

/** Allows `null` and `key+` for layering, like the rest of the schema. */
function featureSchema({ title, options }: FeatureDefinition): Json {
  const own = Object.entries(options).flatMap(([name, option]): readonly (readonly [string, Json])[] => [
    [name, optionSchema(option)],
    ...(option.kind === 'texts'
      ? ([[`${name}+`, { description: `Appends to the inherited \`${name}\`.` }]] as const)
      : []),
  ]);
  return {
    description: title,
    anyOf: [
      { type: ['boolean', 'null'] },
      { type: 'object', properties: { ...Object.fromEntries(own), ...SHARED_FEATURE_OPTIONS } },
    ],
  };
}

function optionSchema({ kind, brief, values }: FeatureOption): Json {
  // Options that accept a reference or several forms get no type here; the loader validates them.
  const type = (kind === 'boolean' || kind === 'number') && { type: [kind, 'null'] };
  return { description: brief, ...type, ...(values === undefined ? {} : { examples: values }) };
}

function isList(schema: Json): boolean {
  if (!isRecord(schema)) return false;
  const { anyOf } = schema;
  return (
    schema['type'] === 'array' ||
    (Array.isArray(anyOf) && anyOf.some((branch) => isRecord(branch) && branch['type'] === 'array'))
  );
}

function asJson(value: unknown): Json {
  if (value === null || typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean')
    return value;
  if (Array.isArray(value)) return value.map(asJson);
  if (typeof value !== 'object') return null;

  return Object.fromEntries(
    Object.entries(value)
      .filter(([, item]) => item !== undefined)
      .map(([key, item]) => [key, asJson(item)]),
  );
}
