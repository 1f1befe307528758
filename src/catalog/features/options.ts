/** Reads a feature's options and validates them against its definition. */
import { IchorError } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { nearest } from '../nearest.ts';
import { addonInstallOptions } from './addon.ts';
import type { FeatureDefinition, FeatureOption, FeatureOptions, FeatureRemark, FeatureUse } from './feature.ts';

/** Options that every feature accepts. */
const SHARED_OPTIONS: readonly string[] = ['after', 'install'];

/** Validates a feature's options. `isReference` returns true for a secret reference. */
export function checkOptions(
  definition: FeatureDefinition,
  options: FeatureOptions,
  isReference: (value: unknown) => boolean,
): readonly FeatureRemark[] {
  const remarks: FeatureRemark[] = [...checkInstall(definition, options)];
  for (const [name, value] of Object.entries(options)) {
    if (SHARED_OPTIONS.includes(name)) continue;

    const option = definition.options[name];
    const problem =
      option === undefined
        ? unknownOption(definition, name)
        : checkValue(definition.name, name, { option, value, isReference });
    if (problem !== undefined) remarks.push(problem);
  }

  for (const [name, option] of Object.entries(definition.options)) {
    if (option.isRequired !== true || options[name] !== undefined) continue;
    remarks.push({
      ...byRule('feature-option-missing'),
      message: `feature \`${definition.name}\` needs \`${name}\`: ${option.brief}`,
      hint:
        option.kind === 'secret'
          ? `Write a reference: ${name}: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}.`
          : `Write \`${name}\` under \`features.${definition.name}\`.`,
    });
  }

  return remarks;
}

function checkInstall(
  { name, addon, inCluster }: FeatureDefinition,
  options: FeatureOptions,
): readonly FeatureRemark[] {
  if (addonInstallOptions(options) === undefined || addon !== undefined) return [];
  return [
    {
      ...byRule('feature-install'),
      message: `Ichor does not install the part of \`${name}\` that runs in the cluster`,
      hint:
        inCluster === undefined
          ? 'This feature has no add-on: remove `install`.'
          : `Install the add-on by GitOps or by hand: ${inCluster}.`,
      option: 'install',
    },
  ];
}

function unknownOption(definition: FeatureDefinition, name: string): FeatureRemark {
  const known = [...Object.keys(definition.options), 'nodes', ...SHARED_OPTIONS];
  const guess = nearest(name, known);

  return {
    ...byRule('unknown-feature-option'),
    message: `feature \`${definition.name}\` has no option \`${name}\``,
    hint: guess === undefined ? `Its options: ${known.join(', ')}.` : `Did you mean \`${guess}\`?`,
    option: name,
  };
}

interface OptionInput {
  readonly option: FeatureOption;
  readonly value: unknown;
  readonly isReference: (value: unknown) => boolean;
}

function checkValue(
  feature: string,
  name: string,
  { option, value, isReference }: OptionInput,
): FeatureRemark | undefined {
  const path = `features.${feature}.${name}`;
  if (option.kind === 'secret' && (typeof value === 'string' || typeof value === 'number')) {
    return {
      severity: 'error',
      rule: 'secret-as-text',
      message: `\`${path}\` is in the cluster file as plain text`,
      hint: 'Write a reference: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}. If this file was ever committed, change the secret.',
      option: name,
    };
  }

  const wrong = (expected: string): FeatureRemark => ({
    ...byRule('feature-option-value'),
    message: `\`${path}\`: expected ${expected}`,
    option: name,
  });
  if (isReference(value))
    return option.kind === 'secret' || option.kind === 'text' || option.kind === 'map'
      ? undefined
      : wrong(EXPECTED[option.kind]);

  if (!matchesKind(option.kind, value)) return wrong(EXPECTED[option.kind]);

  const unknown =
    option.values === undefined ? undefined : textsOf(value).find((text) => option.values?.includes(text) !== true);
  return unknown === undefined ? undefined : wrong(`one of ${option.values?.join(', ')}, found \`${unknown}\``);
}

const EXPECTED = {
  text: 'text',
  texts: 'a string or a list of strings',
  boolean: 'true or false',
  number: 'a number',
  secret: 'a reference: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}',
  map: 'a map',
} as const;

function matchesKind(kind: FeatureOption['kind'], value: unknown): boolean {
  switch (kind) {
    case 'text':
      return typeof value === 'string';
    case 'texts':
      return typeof value === 'string' || (Array.isArray(value) && value.every((item) => typeof item === 'string'));
    case 'boolean':
      return typeof value === 'boolean';
    case 'number':
      return typeof value === 'number';
    case 'secret':
      return false;
    case 'map':
      return isRecord(value);
  }
}

export function textOption(options: FeatureOptions, name: string): string | undefined {
  const value = options[name];
  return typeof value === 'string' ? value : undefined;
}

export function textsOption(options: FeatureOptions, name: string): readonly string[] {
  return textsOf(options[name]);
}

export function mapOption(options: FeatureOptions, name: string): Readonly<Record<string, unknown>> {
  const value = options[name];
  return isRecord(value) ? value : {};
}

/** Returns a secret option's resolved value, never its reference. Undefined if the spec does not set the option. */
export function secretOption({ options }: FeatureUse, name: string): string | undefined {
  const value = options[name];
  if (value === undefined) return undefined;
  if (typeof value === 'string') return value;
  throw new IchorError('secret-unavailable', `the secret \`${name}\` of a feature has not been resolved`);
}

/** Builds `KEY=value` lines. The user's entries under `environment` take precedence, and are not validated. */
export function environmentLines(
  own: Readonly<Record<string, string | undefined>>,
  options: FeatureOptions,
): readonly string[] {
  const written = Object.entries(mapOption(options, 'environment')).map(([key, value]) => {
    if (typeof value === 'object' && value !== null)
      throw new IchorError(
        'secret-unavailable',
        `the secret \`environment.${key}\` of a feature has not been resolved`,
      );
    return [key, value === null || value === undefined ? undefined : String(value)] as const;
  });
  return Object.entries({ ...own, ...Object.fromEntries(written) }).flatMap(([key, value]) =>
    value === undefined ? [] : [`${key}=${value}`],
  );
}

export const ENVIRONMENT_OPTION = {
  kind: 'map',
  brief: 'more environment variables, each a value or a secret reference',
} as const satisfies FeatureOption;

function textsOf(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === 'string') : [];
}
