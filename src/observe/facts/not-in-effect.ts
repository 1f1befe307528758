/**
 * Finds settings in a node's running config that have not taken effect. Talos stores a change at once, but its controllers take a moment, or
 * fail. All times are by the node's clock.
 */
import { fieldsOf, listField } from '../../base/record.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { KERNEL_VALUE_FORMS, kernelValues } from '../../talos/effective/kernel-values.ts';
import type { CallOptions, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { kernelParamKind } from '../../talos-api/resources/kernel.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import type { FactReaders, FactSource } from './fact-reader.ts';
import { read, unread, valueOf, type NodeObservation } from './observation.ts';
import { serviceStartTime } from '../symptoms/service-start.ts';
import { unappliedArguments } from './pod-arguments.ts';
import { KUBELET_SPEC, POD_MISSING, readStaticPods, STATIC_PODS, whyPodLags } from './static-pods.ts';
import { type Shown, showValue } from '../../talos/settings/shown.ts';
import { isKubeletStuck } from './stuck-kubelet.ts';

export interface LaggingComponent {
  /**
   * The component's name: a service, a static pod, `sysctl NAME`, or a field that a document overrides, such as
   * `machine.sysctls.NAME`.
   */
  readonly part: string;
  readonly why: string;
  /** The value itself was rejected, so a restart does not help. */
  readonly isRefused?: true;
  /** The name of the kernel parameter, if the kernel lacks its value. */
  readonly parameter?: string;
  /** This says where a config can set that parameter. */
  readonly paths?: readonly string[];
  /** The path of the config field, if a document overrides it. */
  readonly overriddenPath?: string;
  /** The kubelet does not start the component's new version until it restarts itself. */
  readonly needsKubeletRestart?: true;
  /** Its container has ended, and the kubelet pauses before the next start. */
  readonly isPaused?: true;
}

export const notInEffectFact: FactReaders<'notInEffect' | 'starts' | 'apiServer'> = {
  async notInEffect(source) {
    const { session, mode, options } = source;
    if (mode === 'maintenance') return unread('in maintenance there is no config to follow');

    const services = await session.serviceList(options);
    const lagging = await Promise.all([
      laggingKernelParameters(session, options),
      laggingKubeletSettings(session, options),
      servicesAwaitingRestart(session, services, options),
      laggingStaticPods(source, services),
    ]);

    return read(
      lagging.flat(),
      'KernelParamStatuses, KubeletSpecs, StaticPods, ExtensionServiceConfigStatuses, ServiceList',
    );
  },
  async starts(source) {
    const { session, mode, options } = source;
    if (mode === 'maintenance') return unread('in maintenance there is no config to follow');

    const services = (await session.serviceList(options)).map(
      (service) => [service.id, serviceStartTime(service)] as const,
    );
    const pods = (await readStaticPods(source)).map(({ name, status }) => [name, status?.startedMs] as const);
    const running = [...services, ...pods].flatMap(([id, at]) => (at === undefined ? [] : [[id, at] as const]));

    return read(Object.fromEntries(running), 'ServiceList, StaticPodStatuses');
  },
  async apiServer({ node, session, mode, options, askApiServer }) {
    const pods =
      mode === 'maintenance' || node?.role === 'worker' ? [] : await session.listResources(STATIC_PODS, options);
    if (!pods.some(({ metadata }) => metadata.id === 'kube-apiserver')) return unread('it has no API server');
    if (askApiServer === undefined) return unread('it is only reached through another node');
    const why = await askApiServer();
    return read(why === undefined ? { isReady: true } : { isReady: false, why }, '/readyz');
  },
};

async function laggingKernelParameters(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly LaggingComponent[]> {
  const config = await configText(session, options);
  const wanted = kernelValues(configValues(config) ?? []);
  if (wanted.size === 0) return [];

  const present = new Map((await readAll(session, kernelParamKind, options)).map((param) => [param.id, param]));
  const unappliedParameters = [...wanted].flatMap(([id, value]) => {
    const param = present.get(id);
    const parameter = id.replace(/^proc\.sys\./, '');
    const paths = KERNEL_VALUE_FORMS.filter(({ prefix }) => id.startsWith(`${prefix}.`)).flatMap(
      ({ field, prefix, kind }) =>
        [`machine.${field}`, `${kind}.params`].map((parent) => `${parent}${id.slice(prefix.length)}`),
    );
    const named = { part: `sysctl ${parameter}`, parameter, paths };
    if (param?.isUnsupported === true) return [{ ...named, why: 'this kernel does not support it' }];
    if (param === undefined) return [{ ...named, why: 'the kernel has not applied it' }];

    return param.current === value
      ? []
      : [{ ...named, why: `it is ${shownKernelValue(id, param.current)}, not ${shownKernelValue(id, value)}` }];
  });

  return [...unappliedParameters, ...overriddenParameters(config, wanted)].map((part) => ({
    ...part,
    isRefused: true,
  }));
}

function shownKernelValue(name: string, value: unknown): Shown {
  return showValue({ document: 'SysctlConfig', keys: ['params', name], origin: 'node' }, value);
}

/** Finds sysctl and sysfs fields that a config document overrides. Talos accepts both forms, and the document wins. */
function overriddenParameters(config: string, parameters: ReadonlyMap<string, string>): readonly LaggingComponent[] {
  const machine = fieldsOf(
    (configValues(config) ?? []).map(fieldsOf).find(({ kind }) => kind === undefined)?.['machine'],
  );
  return KERNEL_VALUE_FORMS.flatMap(({ field, prefix, kind }) =>
    Object.entries(fieldsOf(machine[field])).flatMap(([key, value]) => {
      const winning = parameters.get(`${prefix}.${key}`);
      const path = `machine.${field}.${key}`;
      return winning === String(value)
        ? []
        : { part: path, overriddenPath: path, why: `its ${kind} overrides it with ${shownKernelValue(key, winning)}` };
    }),
  );
}

async function configText(session: TalosNodeSession, options: CallOptions): Promise<string> {
  return (await readActiveMachineConfig(session, options))?.text ?? '';
}

const EXTENSION_CONFIGS = {
  namespace: 'runtime',
  type: 'ExtensionServiceConfigStatuses.runtime.talos.dev',
} as const;

/** If one kubelet setting is unknown, Talos applies none of them, and the kubelet keeps its old config. */
async function laggingKubeletSettings(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly LaggingComponent[]> {
  const spec = fieldsOf((await session.getResource(KUBELET_SPEC, options))?.spec);
  const args = listField(spec, 'args').map(String);
  const missing = (configValues(await configText(session, options)) ?? []).map(fieldsOf).flatMap((document) => {
    const own = document['kind'] === 'KubeletConfig' ? document : fieldsOf(fieldsOf(document['machine'])['kubelet']);
    const names = Object.keys(fieldsOf(own['extraArgs']));
    const settings = Object.entries(fieldsOf(own['extraConfig'] ?? (own === document ? own['config'] : undefined)))
      .filter(([, value]) => !isZero(value))
      .map(([name]) => name);

    return [
      ...names.filter((name) => !args.some((text) => text === `--${name}` || text.startsWith(`--${name}=`))),
      ...settings.filter((name) => !(name in fieldsOf(spec['config']))),
    ];
  });

  return missing.length === 0
    ? []
    : [{ part: 'kubelet', why: `Talos has not applied ${missing.join(', ')}`, isRefused: true }];
}

/** Talos serialises the kubelet's config through its Go type, which omits zero values. */
function isZero(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value;
}

/** Checks the services that must restart when their config changes. */
async function servicesAwaitingRestart(
  session: TalosNodeSession,
  services: readonly ServiceInfo[],
  options: CallOptions,
): Promise<readonly LaggingComponent[]> {
  const [kubelet, extensions] = await Promise.all([
    session.getResource(KUBELET_SPEC, options),
    services.some(({ id }) => id.startsWith('ext-')) ? session.listResources(EXTENSION_CONFIGS, options) : [],
  ]);
  const changes = [
    ...(kubelet === undefined ? [] : [{ id: 'kubelet', at: kubelet.metadata.updatedMs }]),
    ...extensions.map(({ metadata }) => ({ id: `ext-${metadata.id}`, at: metadata.updatedMs })),
  ];

  return changes.flatMap(({ id, at }) => {
    const service = services.find((candidate) => candidate.id === id);
    // An extension's config document may exist before the extension is installed.
    if (service === undefined) return [];

    const startedAt = serviceStartTime(service);
    if (startedAt === undefined) return [{ part: id, why: `it is ${service.state}` }];
    if (startedAt < at) return [{ part: id, why: 'it has not restarted since the change' }];

    // Services of extensions have no health check.
    if (service.health === 'healthy' || (service.health === 'unknown' && id !== 'kubelet')) return [];

    return [
      { part: id, why: service.health === 'unhealthy' ? `not healthy: ${service.message}` : 'it has just started' },
    ];
  });
}

async function laggingStaticPods(
  source: FactSource,
  services: readonly ServiceInfo[],
): Promise<readonly LaggingComponent[]> {
  const pods = await readStaticPods(source);
  if (pods.length === 0) return [];

  const config = effectiveConfig(configValues(await configText(source.session, source.options)) ?? []);
  const lagging: LaggingComponent[] = [];

  for (const pod of pods) {
    const unapplied = unappliedArguments(pod, config);
    if (unapplied.length > 0) {
      lagging.push({ part: pod.name, why: `Talos has not applied ${unapplied.join(', ')}`, isRefused: true });
      continue;
    }

    const why = whyPodLags(pod);
    if (why === undefined) continue;

    const isStuck = await isKubeletStuck(pod, { ...source, services });
    const isPaused = pod.status?.hasEnded === true || why.includes('CrashLoopBackOff');
    lagging.push(
      isStuck
        ? { part: pod.name, why: WHY_STUCK, needsKubeletRestart: true }
        : { part: pod.name, why, isPaused: isPaused || undefined },
    );
  }

  return lagging;
}

const WHY_STUCK = 'its settings have changed, and the kubelet replaces no API server before it has reached one';

/** Returns true if the node's API server starts only after a restart of the kubelet. Plans, waits and the doctor all ask here. */
export function hasStuckKubelet(lagging: readonly LaggingComponent[] | undefined): boolean {
  return lagging?.some(({ needsKubeletRestart }) => needsKubeletRestart === true) === true;
}

/** Returns the static pods that the config asks for, and that the kubelet does not report. That is normal for 15 seconds after its start. */
export function missingStaticPods(lagging: readonly LaggingComponent[] = []): readonly string[] {
  return lagging.flatMap(({ part, why }) => (why === POD_MISSING ? part : []));
}

/** Returns the node's components that do not run its current config, plus its API server if `/readyz` fails. */
export function laggingComponents({ facts }: NodeObservation): readonly LaggingComponent[] {
  const laggingList = valueOf(facts.notInEffect) ?? [];
  const server = valueOf(facts.apiServer);
  if (server === undefined || server.isReady || laggingList.some(({ part }) => part === 'kube-apiserver'))
    return laggingList;
  return [...laggingList, { part: 'kube-apiserver', why: `it is running but not ready: ${server.why}` }];
}
