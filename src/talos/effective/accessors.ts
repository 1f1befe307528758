/** Safe accessors for untyped data. Missing values and values of the wrong type read as empty. */
import { isRecord } from '../../base/record.ts';

export { isRecord } from '../../base/record.ts';

export type ConfigRecord = Readonly<Record<string, unknown>>;

/** The map at a path, or an empty one. */
export function mapAt(value: unknown, ...path: readonly string[]): ConfigRecord {
  const found = valueAt(value, ...path);
  return isRecord(found) ? found : {};
}

export function listAt(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const found = valueAt(value, ...path);
  return Array.isArray(found) ? found : [];
}

export function textsAt(value: unknown, ...path: readonly string[]): readonly string[] {
  return listAt(value, ...path).filter((item): item is string => typeof item === 'string');
}

export function textAt(value: unknown, ...path: readonly string[]): string | undefined {
  const found = valueAt(value, ...path);
  return typeof found === 'string' ? found : undefined;
}

export function valueAt(value: unknown, ...path: readonly string[]): unknown {
  let current = value;
  for (const key of path) current = isRecord(current) ? current[key] : undefined;
  return current;
}
