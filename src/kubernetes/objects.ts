/** Reads the API server's answers that are no objects of a declared kind, and the objects of any kind that Ichor applies. */
import { isRecord } from '../base/record.ts';
import { IchorError } from '../base/errors.ts';
import type { ConfigMap } from './port.ts';

type Json = Readonly<Record<string, unknown>>;

export function parseVersion(body: string): string {
  const version = text(parse(body), 'gitVersion');
  if (version === undefined)
    throw new IchorError('failed', 'the Kubernetes API answered /version without a gitVersion');
  return version;
}

/** Milliseconds since the epoch. */
export function parseCreationTimestamp(body: string): number {
  const created = Date.parse(text(map(parse(body), 'metadata'), 'creationTimestamp') ?? '');
  if (Number.isNaN(created))
    throw new IchorError('failed', 'the Kubernetes API did not say when the object was created');
  return created;
}

export function parseAllowed(body: string): boolean {
  return map(parse(body), 'status')['allowed'] === true;
}

export function parseConfigMap(body: string): ConfigMap {
  return { data: texts(parse(body), 'data') };
}

export function parse(body: string): Json {
  const value: unknown = JSON.parse(body);
  if (isRecord(value)) return value;
  throw new IchorError('failed', 'the Kubernetes API answered with something that is not an object');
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
