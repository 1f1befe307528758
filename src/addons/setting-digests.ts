/** Describes an add-on's running settings by keyed digests, since a Helm value may be secret. */
import { isRecord, type Fields } from '../base/record.ts';

type Setting = readonly [name: string, value: unknown];

/** Enough to tell two values of one setting apart. */
const DIGEST_LENGTH = 8;

/** Returns a `name=digest` line for the version and each Helm value. The line `key` shows whether two lists were made with the same key. */
export function settingDigests(version: string | undefined, values: Fields, digest: (text: string) => string): string {
  const settings: Setting[] = [['key', '']];
  if (version !== undefined) settings.push(['version', version]);
  settings.push(...leaves(values, 'Helm value '));
  return settings.map((setting) => `${setting[0]}=${digest(JSON.stringify(setting)).slice(-DIGEST_LENGTH)}`).join('\n');
}

/** A list is one value, as it is for Helm. */
function leaves(values: Fields, prefix: string): readonly Setting[] {
  return Object.entries(values).flatMap(([key, value]) => {
    const name = `${prefix}${key.replaceAll('\n', ' ')}`;
    return isRecord(value) && Object.keys(value).length > 0 ? leaves(value, `${name}.`) : [[name, value] as const];
  });
}
