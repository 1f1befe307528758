/** Behaviour that Talos writes into the configs of new clusters, and that an upgrade does not switch on. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import { settingId, withEtcdFields, withSettings, type ConfigDifference } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';

interface NewDefault {
  /** The name appears in plans and observations. */
  readonly name: string;
  readonly since: string;
  readonly document: string;
  /** Empty if the document itself switches the behaviour on. */
  readonly path: readonly string[];
  /** The rest of a patch that keeps the default off. Absent if the default changes no behaviour. */
  readonly off?: string;
}

export const TRUSTD_CHECK: NewDefault = {
  name: "the check of trustd's certificate",
  since: '1.15',
  document: 'v1alpha1',
  path: ['machine', 'features', 'trustdCheckExtKeyUsage'],
  off: 'machine: { features: { trustdCheckExtKeyUsage: false } }',
};

/** Every node of a cluster that was created on Talos 1.15 has it, whatever its role. */
const MEMORY_RESERVE: NewDefault = {
  name: 'an explicit memory reserve',
  since: '1.15',
  document: 'WorkloadResourceConfig',
  path: ['reserved', 'memory'],
};

export const NEW_DEFAULTS: readonly NewDefault[] = [
  {
    name: 'workload isolation',
    since: '1.14',
    document: 'SecurityProfileConfig',
    path: ['workloadIsolation'],
    off: 'workloadIsolation: false',
  },
  { name: 'weekly trim', since: '1.14', document: 'FilesystemTrimConfig', path: ['interval'], off: '$patch: delete' },
  {
    name: 'nosuid and nodev on /var',
    since: '1.14',
    document: 'VolumeConfig/EPHEMERAL',
    path: ['mount', 'secure'],
    off: 'name: EPHEMERAL, mount: { secure: false }',
  },
  { name: 'SMART monitoring', since: '1.15', document: 'DiskSMARTConfig', path: [], off: '$patch: delete' },
  {
    name: "KubePrism's readiness check",
    since: '1.15',
    document: 'KubePrismConfig',
    path: ['readinessCheck'],
    off: 'readinessCheck: false',
  },
  MEMORY_RESERVE,
  TRUSTD_CHECK,
];

/** The new defaults that the config does not enable. A control plane never has a worker's default, so it answers by its cluster's age. */
export function lackedDefaults(config: string): readonly string[] {
  const isWorker = valueAt(documentIn(config, 'v1alpha1'), 'machine', 'type') === 'worker';
  const evidence = (one: NewDefault): NewDefault => (one === TRUSTD_CHECK && !isWorker ? MEMORY_RESERVE : one);

  return NEW_DEFAULTS.filter((one) => !isOn(config, evidence(one))).map(({ name }) => name);
}

/** The new defaults that the wanted config enables although the cluster file does not ask for them. */
export function unaskedDefaults({ config, defaults }: Pick<WantedConfig, 'config' | 'defaults'>): readonly string[] {
  return NEW_DEFAULTS.filter(
    (one) => isOn(config, one) && defaults?.(config)(settingId(one.document, one.path)) === true,
  ).map(({ name }) => name);
}

/** The names of the defaults that came after this version of Talos. */
export function defaultsAfter(talos: string): readonly string[] {
  return NEW_DEFAULTS.filter(({ since }) => !isAtLeastMinor(talos, since)).map(({ name }) => name);
}

/** The named defaults that the config does not mention. A default that it switches off is a setting of its own. */
export function absentDefaults(config: string, names: readonly string[]): readonly string[] {
  return NEW_DEFAULTS.filter((one) => names.includes(one.name) && valueIn(config, one) === undefined).map(
    ({ name }) => name,
  );
}

/** The config for a node that joins a cluster without these defaults. A cluster from before Talos 1.15 also keeps `cluster.etcd`. */
export function likeItsCluster(config: string, lacked: readonly string[], talos: string): string {
  const trimmed = withoutDefaults(config, lacked, talos);
  return lacked.includes(MEMORY_RESERVE.name) ? withEtcdFields(trimmed, talos) : trimmed;
}

/** Removes the named defaults, and any document that is empty afterwards. */
export function withoutDefaults(config: string, names: readonly string[], talos: string): string {
  if (names.length === 0) return config;

  const going = NEW_DEFAULTS.filter(({ name }) => names.includes(name));
  const left = (configValues(config) ?? []).flatMap((value) => {
    const one = going.find(({ document }) => document === documentName(value));
    if (one === undefined) return [value];
    const rest = one.path.length === 0 ? {} : without(value, one.path);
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

function isOn(config: string, one: NewDefault): boolean {
  return Boolean(valueIn(config, one));
}

function valueIn(config: string, { document, path }: NewDefault): unknown {
  return valueAt(documentIn(config, document), ...path);
}

function documentIn(config: string, name: string): unknown {
  return configValues(config)?.find((value) => documentName(value) === name);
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
