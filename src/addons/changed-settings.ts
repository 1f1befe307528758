/** Which settings of an add-on have changed since it was applied. The cluster keeps only keyed digests, since a Helm value may be secret. */
import { isRecord } from '../base/record.ts';
import type { Recipe } from './recipe.ts';

type Digest = (text: string) => string;

/** Its line shows whether two lists were made with the same key: an offline plan has another. */
const KEY = 'key';
/** Enough to tell two values of one setting apart. */
const DIGEST_LENGTH = 8;
/** All annotations of an object together may have 256 KiB. */
const LONGEST = 100_000;

/** A `name=digest` line for the version and for each Helm value; undefined where they are too many to record. */
export function settingDigests({ version, source }: Recipe, digest: Digest): string | undefined {
  const settings = [
    [KEY, ''] as const,
    ...(version === undefined ? [] : [['version', version] as const]),
    ...(source.kind === 'chart' ? leaves(source.values, 'Helm value ') : []),
  ];
  const lines = settings.map(
    ([name, value]) => `${name}=${digest(JSON.stringify([name, value])).slice(-DIGEST_LENGTH)}`,
  );
  const text = lines.join('\n');
  return text.length <= LONGEST ? text : undefined;
}

/** `change Helm value hubble.enabled`; empty where the earlier ones were not recorded. */
export function changedSettings(before: string | undefined, now: string | undefined): readonly string[] {
  if (before === undefined || now === undefined) return [];
  const [old, wanted] = [parse(before), parse(now)];
  if (old.get(KEY) !== wanted.get(KEY)) return [];
  return [
    ...[...wanted].flatMap(([name, digest]) =>
      old.get(name) === digest ? [] : `${old.has(name) ? 'change' : 'set'} ${name}`,
    ),
    ...[...old.keys()].flatMap((name) => (wanted.has(name) ? [] : `unset ${name}`)),
  ];
}

function parse(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').filter((line) => line !== '');
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf('=')), line.slice(line.lastIndexOf('=') + 1)]));
}

/** A list is one value, as it is for Helm. */
function leaves(values: Readonly<Record<string, unknown>>, prefix: string): readonly (readonly [string, unknown])[] {
  return Object.entries(values).flatMap(([key, value]) => {
    const name = `${prefix}${key.replaceAll('\n', ' ')}`;
    return isRecord(value) && Object.keys(value).length > 0 ? leaves(value, `${name}.`) : [[name, value] as const];
  });
}
