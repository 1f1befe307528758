/**
 * Finds the values that the table calls secret. Except for the sysctls, they are those that Talos redacts before it shows a config (the
 * `Redact` methods in `pkg/machinery/config/types`).
 */
import { fieldsOf, isRecord } from '../../base/record.ts';
import { SYSCTLS } from './rows/host.ts';
import { FROM_BUNDLE } from './rows/keys.ts';
import { nameOfSpelling, parseSetting, settingAt, type Setting } from './setting.ts';
import { ROWS, visibilityOf } from './table.ts';

export interface SecretFieldText {
  readonly path: readonly string[];
  readonly text: string;
}

let secretSettings: readonly Setting[] | undefined;

/** Collects the values of a document's secret fields. */
export function secretFieldsIn(kind: string, document: unknown): readonly SecretFieldText[] {
  if (kind === 'InlineDataVolumeConfig' && fieldsOf(document)['secret'] !== true) return [];

  secretSettings ??= ROWS.filter(({ visibility }) => visibility === 'secret')
    .flatMap(({ setting }) => setting.spellings)
    .map((spelling) => parseSetting(nameOfSpelling(spelling)));

  const fields = secretSettings
    .filter((setting) => setting.kind === kind)
    .flatMap(({ steps }) => textsUnder(document, steps, []));

  return [...fields, ...secretSysctlsIn(kind, document)];
}

/** The whole name of a sysctl is one key, with its dots. */
function secretSysctlsIn(kind: string, document: unknown): readonly SecretFieldText[] {
  return SYSCTLS.spellings
    .map((spelling) => parseSetting(nameOfSpelling(spelling)))
    .filter((setting) => setting.kind === kind)
    .flatMap(({ steps }) => textsUnder(document, [...steps, '*'], []))
    .filter(({ path }) => visibilityOf(settingAt(kind, path)) === 'secret');
}

/** True if the value at these keys comes from the secrets bundle. */
export function isBundleField(kind: string, keys: readonly string[]): boolean {
  return FROM_BUNDLE.has(settingAt(kind, keys));
}

function textsUnder(value: unknown, pattern: readonly string[], path: readonly string[]): readonly SecretFieldText[] {
  const [step, ...rest] = pattern;

  if (step === undefined) {
    const isText = typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint';
    return isText && value !== '' ? [{ path, text: String(value) }] : [];
  }

  if (Array.isArray(value)) return value.flatMap((item, index) => textsUnder(item, pattern, [...path, String(index)]));
  if (!isRecord(value)) return [];
  if (step !== '*') return textsUnder(value[step], rest, [...path, step]);

  // A wildcard stands for one key or for several.
  return Object.entries(value).flatMap(([key, inner]) => [
    ...textsUnder(inner, rest, [...path, key]),
    ...textsUnder(inner, pattern, [...path, key]),
  ]);
}
