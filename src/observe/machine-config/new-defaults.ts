/** Behaviour that Talos writes into the configs of new clusters, and that an upgrade does not switch on. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import { settingId, withSettings, type ConfigDifference } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';

/** These names appear in plans and observations. `off` is the rest of a patch that keeps the default off. */
export const NEW_DEFAULTS = [
  {
    name: 'workload isolation',
    document: 'SecurityProfileConfig',
    path: ['workloadIsolation'],
    off: 'workloadIsolation: false',
  },
  { name: 'weekly trim', document: 'FilesystemTrimConfig', path: ['interval'], off: '$patch: delete' },
  {
    name: 'nosuid and nodev on /var',
    document: 'VolumeConfig/EPHEMERAL',
    path: ['mount', 'secure'],
    off: 'name: EPHEMERAL, mount: { secure: false }',
  },
] as const;

type NewDefault = (typeof NEW_DEFAULTS)[number];

/** The new defaults that the config does not enable. */
export function lackedDefaults(config: string): readonly string[] {
  return NEW_DEFAULTS.filter((one) => !isOn(config, one)).map(({ name }) => name);
}

/** The new defaults that the wanted config enables although the cluster file does not ask for them. */
export function unaskedDefaults({ config, defaults }: WantedConfig): readonly string[] {
  return NEW_DEFAULTS.filter(
    (one) => isOn(config, one) && defaults?.(config)(settingId(one.document, one.path)) === true,
  ).map(({ name }) => name);
}

/** Removes the named defaults, and any document that is empty afterwards. */
export function withoutDefaults(config: string, names: readonly string[], talos: string): string {
  if (names.length === 0) return config;

  const going = NEW_DEFAULTS.filter(({ name }) => names.includes(name));
  const left = (configValues(config) ?? []).flatMap((value) => {
    const one = going.find(({ document }) => document === documentName(value));
    if (one === undefined) return [value];
    const rest = without(value, one.path);
    return Object.keys(rest).every((key) => ['apiVersion', 'kind', 'name'].includes(key)) ? [] : [rest];
  });
  const wanted = left.map((value) => `${JSON.stringify(value)}\n`).join('---\n');

  return withSettings(config, wanted, {
    talos,
    takes: ({ document }) => going.some((one) => one.document === document),
  });
}

/** The default that the difference would switch on, if it does nothing else. */
export function defaultAddedBy({ document, path, change, isDefault }: ConfigDifference): string | undefined {
  if (change !== 'added' || isDefault !== true) return undefined;
  return NEW_DEFAULTS.find((one) => one.document === document && one.path.join('.').startsWith(path))?.name;
}

function isOn(config: string, { document, path }: NewDefault): boolean {
  return Boolean(
    valueAt(
      configValues(config)?.find((value) => documentName(value) === document),
      ...path,
    ),
  );
}

function without(value: unknown, [key, ...rest]: readonly string[]): Fields {
  return Object.fromEntries(
    Object.entries(fieldsOf(value)).flatMap(([name, inner]) => {
      if (name !== key) return [[name, inner]];
      const kept = rest.length === 0 ? {} : without(inner, rest);
      return Object.keys(kept).length === 0 ? [] : [[name, kept]];
    }),
  );
}
