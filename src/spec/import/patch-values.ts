/** Lists the values of a patch or config document, each with the setting that it belongs to. */
import { isRecord } from '../../base/record.ts';
import { LEGACY_KIND, settingAt, type SettingName } from '../../talos/settings/setting.ts';

export interface PatchValue {
  /** The keys and list indexes that lead to the value in its YAML document. */
  readonly steps: readonly (string | number)[];
  readonly setting: SettingName;
  /** The keys of the setting, without list indexes. */
  readonly keys: readonly string[];
  /** The maps that enclose the value, the outermost first. */
  readonly parents: readonly Readonly<Record<string, unknown>>[];
  readonly text: string;
}

type Place = Pick<PatchValue, 'steps' | 'keys' | 'parents'>;

/** Takes a document, a v1alpha1 fragment or the operations of a JSON patch. Booleans and empty values are left out. */
export function valuesOfPatch(patch: unknown): readonly PatchValue[] {
  if (Array.isArray(patch)) return patch.flatMap(valuesOfOperation);
  if (!isRecord(patch)) return [];

  const { kind = LEGACY_KIND, name } = patch;
  const document = [kind, name].filter((part) => typeof part === 'string').join('/');

  return valuesBelow(document, patch, { steps: [], keys: [], parents: [] });
}

function valuesOfOperation(operation: unknown, index: number): readonly PatchValue[] {
  const pointer = isRecord(operation) ? operation['path'] : undefined;
  if (!isRecord(operation) || typeof pointer !== 'string') return [];

  const keys = keysOfPointer(pointer);
  return valuesBelow(LEGACY_KIND, operation['value'], { steps: [index, 'value'], keys, parents: [] });
}

/** The keys in the `path` of a JSON patch, without list indexes. */
export function keysOfPointer(pointer: string): readonly string[] {
  return pointer
    .split('/')
    .filter((step) => !/^(?:-|\d*)$/.test(step))
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function valuesBelow(document: string, value: unknown, place: Place): readonly PatchValue[] {
  const { steps, keys, parents } = place;

  if (Array.isArray(value))
    return value.flatMap((entry, index) => valuesBelow(document, entry, { ...place, steps: [...steps, index] }));

  if (isRecord(value))
    return Object.entries(value).flatMap(([key, inner]) =>
      valuesBelow(document, inner, { steps: [...steps, key], keys: [...keys, key], parents: [...parents, value] }),
    );

  const hasText = typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint';
  if (!hasText || String(value).trim() === '') return [];

  return [{ ...place, setting: settingAt(document, keys), text: String(value) }];
}

export interface EnvironmentValue {
  readonly name: string;
  readonly value: string;
}

/** The environment variable that the value sets, in any of the three forms: `NAME=value`, `NAME: value`, or `name` beside `value`. */
export function environmentVariableOf({ keys, parents, text }: PatchValue): EnvironmentValue | undefined {
  const [key = '', parentKey = ''] = keys.toReversed();

  if (key === 'environment' || key === 'env') {
    const [, name, value = ''] = /^([A-Za-z_]\w*)=(.*)$/s.exec(text) ?? [];
    return name === undefined ? undefined : { name, value };
  }

  if (parentKey !== 'env' && parentKey !== 'variables') return undefined;

  const sibling = parents.at(-1)?.['name'];
  if (typeof sibling !== 'string') return { name: key, value: text };

  return key === 'value' ? { name: sibling, value: text } : undefined;
}
