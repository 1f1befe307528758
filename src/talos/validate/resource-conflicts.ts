/** Reports settings that contradict the documents about CPUs and memory (Talos' `config/container/validate.go` and `kubelet`, 1.15). */
import { cleanPath } from './checks.ts';
import { at, entries, isSet, isZero, items, text, type Field } from './field.ts';
import type { RuleContext } from './rule.ts';
import { firstDocument, legacyField, NOWHERE, type WholeConfig } from './whole-config.ts';

interface Kubelet {
  readonly config: Field;
  /** Keyed by name, with hyphens in place of underscores, as the kubelet reads them. */
  readonly args: ReadonlyMap<string, Field>;
}

export function resourceConflicts(config: WholeConfig, context: RuleContext): void {
  cpuFrequency(config, context);

  const kubelet = kubeletOf(config);
  if (kubelet === undefined || context.mode === 'container') return;

  const memory = firstDocument(config, 'WorkloadResourceConfig');
  const isLimited = (root: string): boolean => !isZero(at(memory ?? NOWHERE, root, 'memory', 'limit'));
  enforcedCgroups(kubelet, memory !== undefined, context);
  if (isLimited('kubepods'))
    refuse(podLimitConflicts(kubelet), 'the kubepods limit of WorkloadResourceConfig', context);

  if (['kubepods', 'taloscontainers', 'virtualMachines'].some(isLimited))
    refuse(argumentsNamed(kubelet, 'config-dir'), 'the limits of WorkloadResourceConfig', context);
  if (isSet(at(firstDocument(config, 'CPUPartitionConfig') ?? NOWHERE, 'kubepods')))
    refuse(cpuConflicts(kubelet), 'the kubepods CPUs of CPUPartitionConfig', context);
}

function refuse(fields: readonly Field[], what: string, context: RuleContext): void {
  for (const field of fields) context.error(field, `${field.path.at(-1)} conflicts with ${what}`);
}

function cpuFrequency(config: WholeConfig, context: RuleContext): void {
  if (firstDocument(config, 'CPUScalingConfig') === undefined) return;

  const maps = [legacyField(config, 'machine', 'sysfs'), at(firstDocument(config, 'SysfsConfig') ?? NOWHERE, 'params')];
  const own = maps.flatMap(entries).filter(([key]) => /^devices\.system\.cpu(?:\..*)?\.cpufreq\./.test(key));
  refuse(
    own.map(([, field]) => field),
    'CPUScalingConfig',
    context,
  );
}

/** Undefined if the config does not run a kubelet. */
function kubeletOf(config: WholeConfig): Kubelet | undefined {
  const hasNetwork = firstDocument(config, 'KubeNetworkConfig') ?? legacyField(config, 'cluster', 'network');
  if (!isSet(legacyField(config, 'cluster')) || !isSet(hasNetwork)) return undefined;

  const document = firstDocument(config, 'KubeletConfig');
  const settings = document ?? legacyField(config, 'machine', 'kubelet');

  return {
    config: at(settings, document === undefined ? 'extraConfig' : 'config'),
    args: new Map(entries(at(settings, 'extraArgs')).map(([name, field]) => [name.replaceAll('_', '-'), field])),
  };
}

function argumentsNamed({ args }: Kubelet, ...names: readonly string[]): readonly Field[] {
  return names.flatMap((name) => args.get(name) ?? []);
}

/** An argument is one text, or a list of them. */
function valuesOf(argument: Field): readonly string[] {
  return typeof argument.value === 'string' ? [argument.value] : items(argument).map(text);
}

function isPresent(field: Field): boolean {
  return field.value !== undefined;
}

function podLimitConflicts(kubelet: Kubelet): readonly Field[] {
  const { config } = kubelet;
  const enforced = at(config, 'enforceNodeAllocatable');
  const kinds = isPresent(enforced) ? items(enforced).map(text) : ['pods'];
  const driver = at(config, 'cgroupDriver');
  const cgroup = at(config, 'kubeReservedCgroup');
  const checks: readonly (readonly [Field, isConflict: boolean])[] = [
    [at(config, 'systemReserved'), isPresent(at(config, 'systemReserved', 'memory'))],
    [at(config, 'kubeReserved'), isPresent(at(config, 'kubeReserved', 'memory'))],
    [at(config, 'cgroupsPerQOS'), at(config, 'cgroupsPerQOS').value === false],
    [driver, typeof driver.value === 'string' && driver.value !== 'cgroupfs'],
    [at(config, 'memoryManagerPolicy'), text(at(config, 'memoryManagerPolicy')) === 'Static'],
    [enforced, !kinds.includes('pods') || kinds.includes('system-reserved')],
    [cgroup, kinds.includes('kube-reserved') && cleanPath(`/${text(cgroup)}`) === '/kubepods'],
  ];

  return [
    ...checks.flatMap(([field, isConflict]) => (isConflict ? field : [])),
    ...argumentsNamed(kubelet, 'system-reserved', 'kube-reserved', 'system-reserved-cgroup', 'kube-reserved-cgroup'),
    ...argumentsNamed(kubelet, 'enforce-node-allocatable', 'cgroups-per-qos', 'cgroup-root', 'cgroup-driver'),
    ...argumentsNamed(kubelet, 'memory-manager-policy', 'reserved-memory', 'eviction-hard'),
  ];
}

function cpuConflicts(kubelet: Kubelet): readonly Field[] {
  const derived = ['reservedSystemCPUs', 'systemReservedCgroup', 'kubeReservedCgroup'].map((key) =>
    at(kubelet.config, key),
  );
  const policy = at(kubelet.config, 'cpuManagerPolicy');

  return [
    ...derived.filter(isPresent),
    ...(isPresent(policy) && text(policy) !== 'static' ? [policy] : []),
    ...argumentsNamed(kubelet, 'reserved-cpus', 'system-reserved-cgroup', 'kube-reserved-cgroup'),
    ...argumentsNamed(kubelet, 'cpu-manager-policy').filter((one) => valuesOf(one).some((value) => value !== 'static')),
  ];
}

const WORKLOAD_CGROUPS = ['/taloscontainers', '/virtualmachines.partition'];

/** The kubelet must not enforce a reservation on a cgroup of Talos. Without a WorkloadResourceConfig, only its memory is protected. */
function enforcedCgroups(kubelet: Kubelet, hasDocument: boolean, context: RuleContext): void {
  const kinds =
    commaSeparated(kubelet, 'enforce-node-allocatable') ??
    items(at(kubelet.config, 'enforceNodeAllocatable')).map(text);

  for (const owner of ['system', 'kube']) {
    const field = kubelet.args.get(`${owner}-reserved-cgroup`) ?? at(kubelet.config, `${owner}ReservedCgroup`);
    const cgroup = cleanPath(`/${valuesOf(field).at(-1) ?? ''}`);
    const isEnforced = kinds.includes(`${owner}-reserved`);
    const isConflict = hasDocument
      ? [...WORKLOAD_CGROUPS, '/system/extensions'].includes(cgroup) &&
        (isEnforced || kinds.includes(`${owner}-reserved-compressible`))
      : WORKLOAD_CGROUPS.includes(cgroup) && isEnforced && reservesMemory(kubelet, owner);

    if (isConflict) context.error(field, `the kubelet cannot enforce a reservation on ${cgroup}, which Talos manages`);
  }
}

function reservesMemory(kubelet: Kubelet, owner: string): boolean {
  const pairs = commaSeparated(kubelet, `${owner}-reserved`);
  if (pairs !== undefined) return pairs.some((pair) => /^memory\s*(?:=|$)/.test(pair));

  // Talos fills in a system reservation that the config leaves empty.
  const reserved = at(kubelet.config, `${owner}Reserved`);
  return (owner === 'system' && entries(reserved).length === 0) || isPresent(at(reserved, 'memory'));
}

function commaSeparated({ args }: Kubelet, name: string): readonly string[] | undefined {
  const argument = args.get(name);
  return argument && valuesOf(argument).flatMap((value) => value.split(',').map((item) => item.trim()));
}
