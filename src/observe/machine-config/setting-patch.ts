/** Builds patches that copy chosen settings from a config. Settings are identified as in `diff.ts`. */
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { parseConfig } from './canonical.ts';
import { entryKey, IDENTIFYING, splitSettingId } from './diff.ts';

/** Returns one patch per affected document. */
export function patchesFor(config: string, places: readonly string[]): readonly Fields[] {
  const documents = parseConfig(config);
  const patches = new Map<string, unknown>();

  for (const place of places) {
    const [document = '', ...steps] = splitSettingId(place);
    const value = documents.get(document);
    const part =
      steps.length === 0
        ? value
        : { ...pick(value, ['apiVersion', 'kind', 'name']), ...fieldsOf(pruneToPath(value, steps)) };
    patches.set(document, deepMerge(patches.get(document), part));
  }

  return [...patches.values()].map(fieldsOf);
}

/** Prunes a value to the setting's path. A list entry keeps its identifying keys. */
function pruneToPath(value: unknown, [step, ...rest]: readonly string[]): unknown {
  if (step === undefined) return value;
  if (!Array.isArray(value)) return { [step]: pruneToPath(fieldsOf(value)[step], rest) };
  const entry: unknown = value.find((item) => `[${entryKey(item)}]` === step);
  return [rest.length === 0 ? entry : { ...pick(entry, IDENTIFYING), ...fieldsOf(pruneToPath(entry, rest)) }];
}

function pick(value: unknown, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(value)).filter(([key]) => keys.includes(key)));
}

function deepMerge(one: unknown, other: unknown): unknown {
  if (Array.isArray(one) && Array.isArray(other)) return [...one, ...other];
  if (!isRecord(one) || !isRecord(other)) return other;

  const keys = new Set([...Object.keys(one), ...Object.keys(other)]);
  return Object.fromEntries(
    [...keys].map((key) => [
      key,
      key in one && key in other ? deepMerge(one[key], other[key]) : (other[key] ?? one[key]),
    ]),
  );
}
