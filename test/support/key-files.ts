/** Cluster files for the walks over all keys: each has one key set to a sample value. */
import { parse, stringify } from 'yaml';
import { FEATURES } from '../../src/catalog/features/features.ts';
import { machineShape } from '../../src/spec/schema/node.ts';
import { isRecord } from '../../src/base/record.ts';
import type { FeatureDefinition } from '../../src/catalog/features/feature.ts';
import { keyFacts, optionFacts } from '../../src/spec/schema/key-facts.ts';
import { SOUND } from './cluster-file.ts';
import { SAMPLES, SETTINGS } from './key-samples.ts';
import { schemaPlaces, type Place } from './schema-walk.ts';

const BASE: unknown = parse(SOUND.replaceAll(/^ {2}cp-[23].*\n/gm, '').replace('v1.36.3', 'v1.34.1'));

/** Keys of machines are tried on a node; a test of its own shows that the cluster and classes hand them down. */
export const PLACES = schemaPlaces().filter(
  ({ path: [first = '', , third] }) => !(first in machineShape) && (first !== 'classes' || third === 'extends'),
);

export function merged(under: unknown, over: unknown): unknown {
  if (Array.isArray(under) && Array.isArray(over)) return over.map((item, index) => merged(under[index], item));
  if (!isRecord(over)) return over;

  const own = isRecord(under) ? under : {};
  const entries = Object.entries(over).map(([key, value]) => [key, merged(own[key], value)]);

  return Object.fromEntries(
    Object.entries({ ...own, ...Object.fromEntries(entries) }).filter(([, value]) => value !== null),
  );
}

const NAMES: Readonly<Record<string, string>> = { nodes: 'w-1', features: 'metrics-server' };

export function fileWith(path: readonly string[], value: unknown, more = '{}'): string {
  const settings = SETTINGS.filter(([pattern]) => pattern.test(path.join('.'))).map(([, text]) => parse(text));
  let edit = value;
  for (const [index, key] of [...path.entries()].toReversed())
    edit = key === '0' ? [edit] : { [key === '*' ? (NAMES[path[index - 1] ?? ''] ?? 'data') : key]: edit };
  let file = BASE;
  for (const layer of [...settings, parse(more), edit]) file = merged(file, layer);

  return stringify(file);
}

export function samplesOf({ path, kind, choices }: Place): readonly unknown[] {
  if (kind === 'reference') return [{ env: 'ONE' }, { env: 'TWO' }];
  const listed: readonly unknown[] | undefined =
    parse(SAMPLES.find(([pattern]) => pattern.test(path.join('.')))?.[1] ?? '') ?? undefined;
  if (kind === 'open') return listed?.every(isRecord) === true ? listed : [{ a: 1 }, { a: 2 }];
  return listed ?? choices?.slice(0, 2) ?? ['one', 'two'];
}

/** The catalogue defines them, not the schema. */
export function optionsOf({ name, options }: FeatureDefinition): readonly (Place & { readonly isRequired: boolean })[] {
  return Object.entries(options).map(([key, { kind, values, isRequired = false }]) => {
    const choices = kind === 'boolean' ? [true, false] : kind === 'number' ? [1, 2] : values;
    const form = kind === 'secret' ? 'reference' : kind === 'map' ? 'open' : 'value';
    return { path: ['features', name, key], kind: form, isRequired, ...(choices && { choices }) };
  });
}

/** For an option: its feature, with the options that it requires. */
export function featureOf(place: Place): string {
  const definition = FEATURES.find(({ name }) => name === place.path[1]);
  if (definition === undefined) return '{}';
  const needed = optionsOf(definition).filter(({ isRequired }) => isRequired);
  const options = Object.fromEntries(needed.map((one) => [one.path[2], samplesOf(one)[0]]));
  const feature = { ...options, ...(definition.addon && { install: true }) };
  return stringify({ features: { [place.path[1] ?? '']: feature } });
}

export const named = (places: readonly Place[]) => [...new Map(places.map((place) => [place.path.join('.'), place]))];

/** Each key in its first form; text in place of a reference, and JSON patches, are refused by rules of their own. */
export const KEYS = named(
  PLACES.filter(({ kind, path }) => kind !== 'object' && !path.join('.').endsWith('patches.0.0')).toReversed(),
).toReversed();

const facts = [...keyFacts(), ...optionFacts()];

/** The entry of the reference for a place of the walk. */
export function factsOf(name: string) {
  const path = name
    .replaceAll('*', 'NAME')
    .replaceAll('.0', '[]')
    .replace(/(\[\]|\.NAME)$/, '');
  return facts.find(({ paths }) => paths.includes(path));
}
