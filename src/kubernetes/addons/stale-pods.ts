/** Finds workloads whose pods started before their config last changed. Most charts restart nothing when only a ConfigMap changes. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { parseWorkload, rollsOut } from '../kinds/workloads.ts';
import { selectorText } from '../label-selector.ts';
import { map, objects, text } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';
import { objectText, referenceOf } from './manifests.ts';
import { stateOf } from './state.ts';

export interface ConfigReader {
  /** The workload's display name, such as `DaemonSet kube-system/cilium`. */
  readonly name: string;
  readonly workload: LiveObject;
  /** The add-on's ConfigMaps and Secrets that the workload's pods mount or use for environment variables. */
  readonly configs: readonly LiveObject[];
}

/** The digests of each workload's pod template and config before a change, as `TEMPLATE/CONFIG`. */
export type Baseline = Readonly<Record<string, string>>;

type Digest = (text: string) => string;

export function configReaders(live: readonly LiveObject[]): readonly ConfigReader[] {
  return live.flatMap((workload) => {
    if (!['DaemonSet', 'Deployment', 'StatefulSet'].includes(workload.kind)) return [];

    const names = new Set(configNames(map(templateOf(workload), 'spec')));
    const configs = live.filter(
      ({ kind, metadata }) =>
        metadata.namespace === workload.metadata.namespace && names.has(`${kind}/${metadata.name}`),
    );

    return configs.length === 0 ? [] : { name: objectText(referenceOf(workload)), workload, configs };
  });
}

function configNames(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(configNames);
  return Object.entries(fieldsOf(value)).flatMap(([key, inner]) => {
    const [, kind] = /^(configMap|secret)(?:Ref|KeyRef)?$/.exec(key) ?? [];
    if (kind === undefined) return configNames(inner);
    const name = text(fieldsOf(inner), 'secretName') ?? text(fieldsOf(inner), 'name');
    return `${kind === 'secret' ? 'Secret' : 'ConfigMap'}/${name}`;
  });
}

/** False if the workload's pods must be replaced by hand. */
export function rollsOutAutomatically({ workload }: ConfigReader): boolean {
  return rollsOut(parseWorkload(workload));
}

/**
 * Records the workloads' digests before a change. A workload whose pods already run an old config gets an empty config digest, so it stays stale
 * until its pod template changes.
 */
export function baselineOf(readers: readonly ConfigReader[], before: Baseline, digest: Digest): Baseline {
  return Object.fromEntries(
    readers.filter(rollsOutAutomatically).map((reader) => {
      const config = hasNewConfig(reader, before, digest) ? '' : configDigest(reader, digest);
      return [reader.name, `${templateDigest(reader, digest)}/${config}`];
    }),
  );
}

/** True if the config has changed since the baseline, and no new pod template has replaced the pods. */
export function hasNewConfig(reader: ConfigReader, baseline: Baseline, digest: Digest): boolean {
  const [template, config] = baseline[reader.name]?.split('/') ?? [];
  return template === templateDigest(reader, digest) && config !== configDigest(reader, digest);
}

function templateDigest({ workload }: ConfigReader, digest: Digest): string {
  return digest(JSON.stringify(templateOf(workload)));
}

function configDigest({ configs }: ConfigReader, digest: Digest): string {
  return digest(
    configs
      .map(({ metadata, data }) => JSON.stringify([metadata.name, data]))
      .toSorted()
      .join(),
  );
}

/**
 * Detects config changes without a baseline, from the timestamps in `managedFields`. Other writers are ignored, since a restart would roll out
 * edits that are not in the cluster file. Old pods are expected during a rollout.
 */
export async function hasOlderPods(
  server: ObjectServer,
  { workload, configs }: ConfigReader,
  options: KubernetesCallOptions,
): Promise<boolean> {
  const writes = configs
    .filter(({ kind }) => kind === 'ConfigMap')
    .flatMap(({ metadata }) => objects(metadata['managedFields']))
    .filter((entry) => /^(?:ichor|helm)$/.test(text(entry, 'manager') ?? '') && 'f:data' in map(entry, 'fieldsV1'));
  const changedAt = Math.max(...writes.map((entry) => timeAt(entry, 'time')));
  if (changedAt <= timeAt(workload.metadata, 'creationTimestamp') || stateOf(workload).kind !== 'current') return false;

  const { name, namespace = 'default' } = workload.metadata;
  const labelSelector = selectorText(parseWorkload(workload).spec.selector.matchLabels);
  const pods = await server.list({ apiVersion: 'v1', plural: 'pods', namespace, labelSelector }, options);

  return pods.some((pod) => controllerName(pod) === name && podStartTime(pod) < changedAt);
}

/** The name of the pod's workload. For a Deployment, strips the template hash from the ReplicaSet's name. */
function controllerName({ metadata }: LiveObject): string | undefined {
  const [owner = {}] = objects(metadata['ownerReferences']);
  return owner['kind'] === 'ReplicaSet' ? text(owner, 'name')?.replace(/-[^-]+$/, '') : text(owner, 'name');
}

/** When the pod's containers started, which after a reboot is later than the pod's creation. Infinity if the pod is not running. */
function podStartTime(pod: LiveObject): number {
  const status = map(pod, 'status');
  if (status['phase'] !== 'Running' || pod.metadata['deletionTimestamp'] !== undefined) return Infinity;

  const starts = [...objects(status['initContainerStatuses']), ...objects(status['containerStatuses'])]
    .flatMap((container) => objects(Object.values(map(container, 'state'))))
    .map((state) => timeAt(state, 'startedAt'))
    .filter(Number.isFinite);

  return Math.max(timeAt(pod.metadata, 'creationTimestamp'), starts.length === 0 ? 0 : Math.min(...starts));
}

function timeAt(fields: Fields, key: string): number {
  return Date.parse(text(fields, key) ?? '');
}

/** The template as the API server has it, since a stored digest depends on the order of its keys. */
function templateOf(workload: LiveObject): Fields {
  return map(map(workload, 'spec'), 'template');
}
