/** Finds workloads whose pods started before their config last changed. Most charts restart nothing when only a ConfigMap changes. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { CONFIG_MAPS } from '../kinds/config.ts';
import { isBeingDeleted } from '../kinds/fields.ts';
import { listKind } from '../kinds/kind.ts';
import { PODS, type Pod } from '../kinds/pods.ts';
import { parseWorkload, rollsOut } from '../kinds/workloads.ts';
import { selectorText } from '../label-selector.ts';
import { map, text } from '../objects.ts';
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
    .flatMap((config) => CONFIG_MAPS.parse(config).metadata.managedFields)
    .filter(({ manager, fieldsV1 }) => ['ichor', 'helm'].includes(manager) && fieldsV1['f:data'] !== undefined);
  const changedAt = Math.max(...writes.map(({ time }) => time));
  const { metadata, spec } = parseWorkload(workload);
  if (changedAt <= metadata.creationTimestamp || stateOf(workload).kind !== 'current') return false;

  const { name, namespace = 'default' } = metadata;
  const labelSelector = selectorText(spec.selector.matchLabels);
  const pods = await listKind(server, PODS, options, { namespace, labelSelector });

  return pods.some((pod) => controllerName(pod) === name && podStartTime(pod) < changedAt);
}

/** The name of the pod's workload. For a Deployment, strips the template hash from the ReplicaSet's name. */
function controllerName({ metadata }: Pod): string | undefined {
  const [owner] = metadata.ownerReferences;
  return owner?.kind === 'ReplicaSet' ? owner.name.replace(/-[^-]+$/, '') : owner?.name;
}

/** When the pod's containers started, which after a reboot is later than the pod's creation. Infinity if it is not running, or gives no time. */
function podStartTime(pod: Pod): number {
  const { metadata, status } = pod;
  if (status.phase !== 'Running' || isBeingDeleted(pod)) return Infinity;

  const starts = [...status.initContainerStatuses, ...status.containerStatuses]
    .map(({ state }) => (state.running ?? state.terminated)?.startedAt ?? 0)
    .filter((at) => at > 0);

  return Math.max(metadata.creationTimestamp, starts.length === 0 ? 0 : Math.min(...starts)) || Infinity;
}

/** The template as the API server has it, since a stored digest depends on the order of its keys. */
function templateOf(workload: LiveObject): Fields {
  return map(map(workload, 'spec'), 'template');
}
