/** Reads the API server's answers that are no objects of a declared kind, and the objects of any kind that Ichor applies. */
import type * as z from 'zod';
import { isRecord } from '../base/record.ts';
import { IchorError } from '../base/errors.ts';
import type { LiveObject } from './port.ts';

type Json = Readonly<Record<string, unknown>>;

export function parse(body: string): Json {
  const value = parseJson(body);
  if (isRecord(value)) return value;
  throw new IchorError('failed', 'the Kubernetes API answered with something that is not an object');
}

/** The error of `JSON.parse` quotes the text, which may be a Secret's. This one has no code, so the call counts as unanswered. */
function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    throw new Error('the answer is not valid JSON');
  }
}

/** Throws if the answer does not fit the schema. The error has the field's path, and never its value. */
export function parseAnswer<T>(schema: z.ZodType<T>, body: string): T {
  const parsed = schema.safeParse(parse(body), { jitless: true });
  if (parsed.success) return parsed.data;

  const problems = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  throw new IchorError('failed', `the Kubernetes API answered in a format that Ichor does not know (${problems})`);
}

export function parseObject(body: string): LiveObject {
  return liveObject(parse(body));
}

export function liveObject(value: Json): LiveObject {
  const metadata = map(value, 'metadata');
  const apiVersion = text(value, 'apiVersion');
  const kind = text(value, 'kind');
  const name = text(metadata, 'name');
  if (apiVersion === undefined || kind === undefined || name === undefined)
    throw new IchorError('failed', 'the Kubernetes API answered with an object without kind or name');

  const uid = text(metadata, 'uid') ?? '';
  const resourceVersion = text(metadata, 'resourceVersion') ?? '';

  return { ...value, apiVersion, kind, metadata: { ...metadata, name, uid, resourceVersion } };
}

export function map(object: Json, key: string): Json {
  const value = object[key];
  return isRecord(value) ? value : {};
}

export function objects(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

export function text(object: Json, key: string): string | undefined {
  const value = object[key];
  return typeof value === 'string' ? value : undefined;
}

export function number(object: Json, key: string): number | undefined {
  const value = object[key];
  return typeof value === 'number' ? value : undefined;
}

export function texts(object: Json, key: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(map(object, key)).flatMap(([name, value]) => (typeof value === 'string' ? [[name, value]] : [])),
  );
}
