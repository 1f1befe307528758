/** Combines the schema with `reference/keys` into the facts that `ichor explain` and the reference show for each key. */
import type { FeatureOption } from '../../catalog/features/feature.ts';
import { FEATURES } from '../../catalog/features/features.ts';
import { FEATURE_OPTIONS } from '../../reference/keys/feature-options.ts';
import type { CHANGES } from '../../reference/keys/key-entry.ts';
import { KEYS } from '../../reference/keys/keys.ts';
import { schemaKeys } from './keys.ts';

export interface KeyFacts {
  readonly name: string;
  /** Every path at which the key is valid. */
  readonly paths: readonly string[];
  readonly type: string;
  readonly description: string;
  readonly byDefault: string;
  readonly example: string;
  readonly change: keyof typeof CHANGES;
  readonly changeNote: string | undefined;
}

/** The facts for all keys, in reference order. */
export function keyFacts(): readonly KeyFacts[] {
  const keys = schemaKeys();
  return Object.entries(KEYS).flatMap(([name, [description, byDefault, example, change, changeNote]]) => {
    const places = keys.filter(({ entry }) => entry === name);
    const type = places.find(({ path }) => path === name)?.type;
    const paths = places.map(({ path }) => path);
    return type === undefined ? [] : [{ name, paths, type, description, byDefault, example, change, changeNote }];
  });
}

const OPTION_TYPES: Readonly<Record<FeatureOption['kind'], string>> = {
  text: 'string',
  texts: 'string or list (string)',
  boolean: 'boolean',
  number: 'number',
  secret: 'secret reference',
  map: 'map',
};

/** The facts for feature options, which are defined in the catalogue instead of the schema. */
export function optionFacts(): readonly KeyFacts[] {
  return FEATURES.flatMap(({ name: feature, options }) =>
    Object.entries(options).flatMap(([option, { kind, brief, values }]) => {
      const entry = FEATURE_OPTIONS[`${feature}.${option}`];
      if (entry === undefined) return [];

      const [byDefault, example, change] = entry;
      const name = `features.${feature}.${option}`;
      const paths = [name, `classes.NAME.${name}`, `nodes.NAME.${name}`];
      const type = values?.map((value) => `\`${value}\``).join(' or ') ?? OPTION_TYPES[kind];

      // Strip the default, which is shown separately. Capitalise the text unless it starts with a file name or value.
      const text = brief.replace(/; [^;]*(by default|when absent)$/, '');
      const description = `${text.replace(/^[a-z](?=[a-z]* (?!\())/, (first) => first.toUpperCase())}.`;
      return [{ name, paths, type, description, byDefault, example, change, changeNote: undefined }];
    }),
  );
}

/** Describes the layers in which a key is valid, if there are several. */
export function layersOf({ name, paths }: KeyFacts): string | undefined {
  const isOfClass = paths.some((path) => path.startsWith('classes.')) && !name.startsWith('classes');
  if (!isOfClass) return undefined;
  return name.startsWith('nodes.') ? 'a class or a node' : 'the top level, a class or a node';
}

const SAMPLE_NAMES: Readonly<Record<string, string>> = {
  nodes: 'w-1',
  classes: 'gpu',
  volumes: 'data',
  features: 'metrics-server',
  gates: 'app',
  taints: 'gpu',
};

/** Returns the example as YAML lines, nested under its parent keys. */
export function exampleLines({ name, example }: Pick<KeyFacts, 'name' | 'example'>): readonly string[] {
  const parts = name.split('.');
  let indent = '';

  return parts.map((part, index) => {
    const above = parts[index - 1] ?? '';
    const key = part === 'NAME' ? (SAMPLE_NAMES[above] ?? 'example') : part.replace('[]', '');
    const start = above.endsWith('[]') ? `${indent}- ` : indent;
    indent = ' '.repeat(start.length + 2);
    return `${start}${key}:${index === parts.length - 1 ? ` ${example}` : ''}`;
  });
}
