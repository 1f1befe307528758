import { isRecord, type Fields } from './record.ts';

/** Merges maps recursively. For any other value, `over` wins. */
export function merge(base: Fields, over: Fields): Fields {
  const entries = Object.entries(over).map(([key, value]) => {
    const under = base[key];
    return [key, isRecord(under) && isRecord(value) ? merge(under, value) : value] as const;
  });
  return { ...base, ...Object.fromEntries(entries) };
}
