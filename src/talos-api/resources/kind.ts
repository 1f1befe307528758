/** Defines and reads typed COSI resource kinds. Each spec is validated against its schema once, and unused fields are ignored. */
import * as z from 'zod';
import { messageOf } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { isTalosError, TalosApiError } from '../errors.ts';
import type { CallOptions, ResourceCalls } from '../port.ts';
import { describeResource, type Resource, type ResourceMetadata } from '../resource.ts';

export interface ResourceKind<T> {
  readonly namespace: string;
  readonly type: string;
  /** The id of a singleton resource. */
  readonly id?: string;
  decode(resource: Resource): T;
}

export function defineKind<S extends z.ZodType, T>(options: {
  readonly namespace: string;
  readonly type: string;
  readonly id?: string;
  readonly schema: S;
  map(spec: z.output<S>, metadata: ResourceMetadata): T;
}): ResourceKind<T> {
  const { namespace, type, id, schema, map } = options;
  // Cache validation results: most responses repeat, and equal responses share one spec object.
  const checked = new WeakMap<object, z.ZodSafeParseResult<z.output<S>>>();

  return {
    namespace,
    type,
    id,
    decode({ metadata, spec }) {
      const parsed = (isRecord(spec) ? checked.get(spec) : undefined) ?? schema.safeParse(spec);
      if (isRecord(spec)) checked.set(spec, parsed);
      if (parsed.success) return map(parsed.data, metadata);

      throw new TalosApiError(
        'failed',
        `${describeResource(metadata)} does not have the format that Ichor knows: ${messageOf(z.prettifyError(parsed.error))}`,
      );
    },
  };
}

/** Reads the resource with the given id, or the kind's singleton. Undefined if it does not exist. */
export async function readOne<T>(
  session: Pick<ResourceCalls, 'getResource'>,
  kind: ResourceKind<T>,
  id?: string,
  options?: CallOptions,
): Promise<T | undefined> {
  const { namespace, type } = kind;
  const wanted = id ?? kind.id;
  if (wanted === undefined)
    throw new TalosApiError('invalid-argument', `${type} is not a singleton, so an id is needed`);
  const resource = await session.getResource({ namespace, type, id: wanted }, options);
  return resource === undefined ? undefined : kind.decode(resource);
}

/** Like `readOne`, but also returns undefined if this Talos version does not have the kind. */
export async function readIfKnown<T>(
  session: Pick<ResourceCalls, 'getResource'>,
  kind: ResourceKind<T>,
  options?: CallOptions,
): Promise<T | undefined> {
  try {
    return await readOne(session, kind, undefined, options);
  } catch (reason) {
    if (isTalosError(reason, 'permission-denied', 'unimplemented')) return undefined;
    throw reason;
  }
}

export async function readAll<T>(
  session: Pick<ResourceCalls, 'listResources'>,
  kind: ResourceKind<T>,
  options?: CallOptions,
): Promise<readonly T[]> {
  const { namespace, type } = kind;
  const resources = await session.listResources({ namespace, type }, options);
  return resources.map((resource) => kind.decode(resource));
}
/** A string field. Go omits or nulls empty values, and a string may be parsed as a number. */
export const text: z.ZodType<string> = z
  .union([z.string(), z.number(), z.boolean()])
  .nullish()
  .transform((value) => String(value ?? ''));

/** A Go enum whose first value is left out of the YAML (`omitempty`). */
export function enumWithDefault(first: string): z.ZodType<string> {
  return text.transform((value) => (value === '' ? first : value));
}

export const texts: z.ZodType<readonly string[]> = z
  .array(text)
  .nullish()
  .transform((value) => value ?? []);

export const count: z.ZodType<number> = z
  .number()
  .nullish()
  .transform((value) => value ?? 0);

export const flag: z.ZodType<boolean> = z
  .boolean()
  .nullish()
  .transform((value) => value ?? false);
