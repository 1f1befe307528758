/** ConfigMaps and Secrets. */
import { metadata, text, textMap } from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';

export const CONFIG_MAPS = defineKind('v1', 'configMaps', () => ({ metadata: metadata(), data: textMap }));

export type ConfigMapObject = ObjectOf<typeof CONFIG_MAPS>;

/** The values of `data` are in base64. An observation or a report must never keep a Secret, since its annotations can repeat them. */
export const SECRETS = defineKind('v1', 'secrets', () => ({ metadata: metadata(), type: text, data: textMap }));

export type Secret = ObjectOf<typeof SECRETS>;

/** The Secret's values as UTF-8 text, by their keys. */
export function decodedData({ data }: Pick<Secret, 'data'>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]));
}
