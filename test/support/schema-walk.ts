/** The places of the cluster file, as its zod schema has them. */
import * as z from 'zod';
import { documentSchema } from '../../src/spec/schema/document.ts';
import { secretReference } from '../../src/spec/schema/scalars.ts';

/** `*` stands for any name of a map, `0` for an item of a list. */
export type SchemaPath = readonly string[];

export interface Place {
  readonly path: SchemaPath;
  /** `object` has known keys, `open` takes any; the others are values. */
  readonly kind: 'object' | 'open' | 'reference' | 'value';
  /** All that the schema allows, where it lists them. */
  readonly choices?: readonly unknown[];
}

/** A key of several forms is there once for each. */
export function schemaPlaces(schema: unknown = documentSchema, path: SchemaPath = []): readonly Place[] {
  if (schema === secretReference) return [{ path, kind: 'reference' }];
  if (schema instanceof z.ZodOptional) return schemaPlaces(schema.unwrap(), path);
  if (schema instanceof z.ZodUnion) return schema.options.flatMap((option) => schemaPlaces(option, path));
  if (schema instanceof z.ZodArray) return schemaPlaces(schema.element, [...path, '0']);
  if (schema instanceof z.ZodRecord)
    return schema.valueType instanceof z.ZodUnknown
      ? [{ path, kind: 'open' }]
      : schemaPlaces(schema.valueType, [...path, '*']);

  if (schema instanceof z.ZodObject) {
    const inner = Object.entries(schema.shape).flatMap(([key, value]) => schemaPlaces(value, [...path, key]));
    return [{ path, kind: 'object' }, ...inner];
  }

  if (schema instanceof z.ZodBoolean) return [{ path, kind: 'value', choices: [true, false] }];

  return [{ path, kind: 'value', ...(schema instanceof z.ZodEnum && { choices: schema.options }) }];
}
