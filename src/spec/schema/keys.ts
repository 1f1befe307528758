/** Lists the keys that the schema accepts, each with its type and the name of its entry in `reference/keys`. */
import * as z from 'zod';
import { documentSchema } from './document.ts';
import { referenceOrText, secretReference } from './scalars.ts';

export interface SchemaKey {
  /** `NAME` stands for any name in a map, `[]` for an item of a list: `nodes.NAME.links[].mtu`. */
  readonly path: string;
  /** The path under which the key is documented. It may differ from `path` if the key is valid at several paths. */
  readonly entry: string;
  /** The key's type in words, such as `true or false`. */
  readonly type: string;
  readonly schema: z.core.$ZodType;
}

/** Every key path, in schema order. A key shared by several union branches is listed once. */
export function schemaKeys(): readonly SchemaKey[] {
  const found = fieldsBelow(documentSchema, '');
  // A map used at several paths is documented under the shortest path.
  const homes = new Map<unknown, string>();

  for (const { owner, parent } of found) {
    const known = homes.get(owner);
    const home = withoutLayer(parent);
    if (known === undefined || home.split('.').length < known.split('.').length) homes.set(owner, home);
  }

  const keys = found.map(({ owner, parent, key, schema }): SchemaKey => {
    const entry = withoutLayer(join(homes.get(owner) ?? parent, key));
    return { path: join(parent, key), entry, type: typeOf(schema), schema };
  });

  return [...new Map(keys.map((key) => [key.path, key])).values()];
}

interface Field {
  /** The shape of the map that has the key. */
  readonly owner: unknown;
  readonly parent: string;
  readonly key: string;
  readonly schema: z.core.$ZodType;
}

function fieldsBelow(schema: z.core.$ZodType, path: string): readonly Field[] {
  if (isReference(schema)) return [];
  if (schema instanceof z.ZodOptional) return fieldsBelow(schema.unwrap(), path);
  if (schema instanceof z.ZodUnion) return schema.options.flatMap((option) => fieldsBelow(option, path));
  if (schema instanceof z.ZodArray) return fieldsBelow(schema.element, `${path}[]`);
  if (schema instanceof z.ZodRecord) return fieldsBelow(schema.valueType, `${path}.NAME`);
  if (!(schema instanceof z.ZodObject)) return [];

  return Object.entries<z.core.$ZodType>(schema.shape).flatMap(([key, value]) => [
    { owner: schema.shape, parent: path, key, schema: value },
    ...fieldsBelow(value, join(path, key)),
  ]);
}

/** Class keys are documented under `nodes`, or at the top level if they are valid there too. */
function withoutLayer(path: string): string {
  const [, rest, key = ''] = /^(?:nodes|classes)\.NAME\.((\w+).*)$/.exec(path) ?? [];
  if (rest === undefined || key === 'extends') return path;
  return key in documentSchema.shape ? rest : `nodes.NAME.${rest}`;
}

function typeOf(schema: z.core.$ZodType): string {
  return [...new Set(typeNamesOf(schema))].join(', ').replace(/, ([^,]*)$/, ' or $1');
}

function typeNamesOf(schema: z.core.$ZodType): readonly string[] {
  if (isReference(schema)) return ['secret reference'];

  const title = z.globalRegistry.get(schema)?.title;
  if (title !== undefined) return [title];
  if (schema instanceof z.ZodOptional) return typeNamesOf(schema.unwrap());
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(typeNamesOf);
  if (schema instanceof z.ZodEnum) return schema.options.map((value) => `\`${value}\``);
  if (schema instanceof z.ZodLiteral) return [...schema.values].map((value) => `\`${String(value)}\``);
  if (schema instanceof z.ZodArray) {
    const [item, ...others] = new Set(typeNamesOf(schema.element));
    if (schema.element instanceof z.ZodEnum) return [`list (${[item, ...others].join(' ')})`];
    return [others.length > 0 || item === undefined ? 'list' : `list (${item})`];
  }

  if (schema instanceof z.ZodObject || schema instanceof z.ZodRecord) return ['map'];
  if (schema instanceof z.ZodBoolean) return ['boolean'];

  return schema instanceof z.ZodNumber ? ['number'] : ['string'];
}

function isReference(schema: unknown): boolean {
  return schema === secretReference || schema === referenceOrText;
}

function join(parent: string, key: string): string {
  return parent === '' ? key : `${parent}.${key}`;
}
