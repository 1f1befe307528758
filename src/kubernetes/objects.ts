/** Converts the JSON of Kubernetes objects to the port's types. Missing fields get Kubernetes' defaults. */
import { isRecord } from '../base/record.ts';
import { IchorError } from '../base/errors.ts';
import type {
  ConfigMap,
  FieldWriter,
  KubernetesCondition,
  KubernetesEvent,
  KubernetesNode,
  KubernetesPod,
  LonghornNode,
  RuntimeClass,
  StorageClass,
  Workload,
} from './port.ts';

type Json = Readonly<Record<string, unknown>>;

export function parseVersion(body: string): string {
  const version = text(parse(body), 'gitVersion');
  if (version === undefined)
    throw new IchorError('failed', 'the Kubernetes API answered /version without a gitVersion');
  return version;
}

/** Milliseconds since the epoch. */
export function parseCreationTimestamp(body: string): number {
  const created = Date.parse(text(map(parse(body), 'metadata'), 'creationTimestamp') ?? '');
  if (Number.isNaN(created))
    throw new IchorError('failed', 'the Kubernetes API did not say when the object was created');
  return created;
}

export function nodeOf(object: Json): KubernetesNode {
  const spec = map(object, 'spec');
  const status = map(object, 'status');
  const info = map(status, 'nodeInfo');
  const bootId = text(info, 'bootID');
  const systemUuid = text(info, 'systemUUID');
  const machineId = text(info, 'machineID');

  return {
    ...meta(object),
    internalIps: objects(status['addresses']).flatMap((address) =>
      address['type'] === 'InternalIP' ? [text(address, 'address') ?? ''] : [],
    ),
    kubeletVersion: text(info, 'kubeletVersion') ?? '',
    osImage: text(info, 'osImage'),
    bootId: bootId === undefined || bootId === '' ? undefined : bootId,
    systemUuid: systemUuid === undefined || systemUuid === '' ? undefined : systemUuid.toLowerCase(),
    machineId: machineId === undefined || machineId === '' ? undefined : machineId,
    conditions: conditionsOf(status),
    unschedulable: spec['unschedulable'] === true,
    podRanges: Array.isArray(spec['podCIDRs']) ? spec['podCIDRs'].map(String) : undefined,
    allocatable: texts(status, 'allocatable'),
    taints: objects(spec['taints']).map((taint) => {
      const value = text(taint, 'value');
      return {
        key: text(taint, 'key') ?? '',
        effect: text(taint, 'effect') ?? '',
        ...(value === undefined ? {} : { value }),
      };
    }),
    writers: writersOf(objects(map(object, 'metadata')['managedFields'])),
  };
}

/** Maps a Node's fields to their writers, from `managedFields`. If several managers share a field, the most recent one counts. */
function writersOf(entries: readonly Json[]): Readonly<Record<string, FieldWriter>> {
  const timeOf = (entry: Json): number => Date.parse(text(entry, 'time') ?? '') || 0;
  const sorted = entries.toSorted((one, other) => timeOf(one) - timeOf(other));

  return Object.fromEntries(
    sorted.flatMap((entry) => {
      const at = Date.parse(text(entry, 'time') ?? '');
      const writer = { manager: text(entry, 'manager') ?? '', at: Number.isNaN(at) ? undefined : at };
      const fields = map(entry, 'fieldsV1');
      const keysOf = (kind: string): readonly string[] =>
        Object.keys(map(map(fields, 'f:metadata'), `f:${kind}`)).flatMap((key) =>
          key.startsWith('f:') ? [`${kind}/${key.slice(2)}`] : [],
        );
      const ofSpec = ['taints', 'unschedulable'].filter((name) => `f:${name}` in map(fields, 'f:spec'));

      return [...keysOf('labels'), ...keysOf('annotations'), ...ofSpec].map((path) => [path, writer] as const);
    }),
  );
}

export function podOf(object: Json): KubernetesPod {
  const status = map(object, 'status');
  const nodeName = text(map(object, 'spec'), 'nodeName');
  const hostIp = text(status, 'hostIP');

  return {
    ...meta(object),
    phase: text(status, 'phase') ?? 'Unknown',
    conditions: conditionsOf(status),
    nodeName,
    hostIp,
  };
}

export function deploymentOf(object: Json): Workload {
  // Kubernetes' default is one replica; `readyReplicas` is absent when none is ready.
  return {
    ...meta(object),
    desired: number(map(object, 'spec'), 'replicas') ?? 1,
    ready: number(map(object, 'status'), 'readyReplicas') ?? 0,
  };
}

export function daemonSetOf(object: Json): Workload {
  const status = map(object, 'status');
  return {
    ...meta(object),
    desired: number(status, 'desiredNumberScheduled') ?? 0,
    ready: number(status, 'numberReady') ?? 0,
  };
}

export function runtimeClassOf(object: Json): RuntimeClass {
  return { name: meta(object).name, handler: text(object, 'handler') ?? '' };
}

export function storageClassOf(object: Json): StorageClass {
  return { name: meta(object).name, provisioner: text(object, 'provisioner') ?? '' };
}

export function parseAllowed(body: string): boolean {
  return map(parse(body), 'status')['allowed'] === true;
}

export function parseConfigMap(body: string): ConfigMap {
  return { data: texts(parse(body), 'data') };
}

export function eventOf(object: Json): KubernetesEvent {
  const about = map(object, 'involvedObject');
  const series = map(object, 'series');

  // Legacy event recorders, such as the kubelet's, set `source.host`; newer ones set `reportingInstance`.
  const nodeName = text(map(object, 'source'), 'host') ?? text(object, 'reportingInstance');
  return {
    reason: text(object, 'reason') ?? '',
    message: text(object, 'message') ?? '',
    object: { kind: text(about, 'kind') ?? '', name: text(about, 'name') ?? '' },
    count: number(series, 'count') ?? number(object, 'count') ?? 1,
    at: text(series, 'lastObservedTime') ?? text(object, 'lastTimestamp') ?? text(object, 'eventTime') ?? '',
    nodeName: nodeName === undefined || nodeName === '' ? undefined : nodeName,
  };
}

export function longhornNodeOf(object: Json): LonghornNode {
  const status = map(object, 'status');
  const disks = map(status, 'diskStatus');

  return {
    name: meta(object).name,
    conditions: conditionsOf(status),
    disks: Object.keys(disks).map((name) => {
      const disk = map(disks, name);
      return { path: text(disk, 'diskPath') ?? name, conditions: conditionsOf(disk) };
    }),
  };
}

function meta(object: Json): {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
} {
  const metadata = map(object, 'metadata');
  return {
    name: text(metadata, 'name') ?? '',
    labels: texts(metadata, 'labels'),
    annotations: texts(metadata, 'annotations'),
  };
}

function conditionsOf(status: Json): readonly KubernetesCondition[] {
  return objects(status['conditions']).map((condition) => {
    const value = condition['status'];
    return {
      type: text(condition, 'type') ?? '',
      status: value === 'True' || value === 'False' ? value : 'Unknown',
      reason: text(condition, 'reason') ?? '',
      message: text(condition, 'message') ?? '',
    };
  });
}

export function parse(body: string): Json {
  const value: unknown = JSON.parse(body);
  if (isRecord(value)) return value;
  throw new IchorError('failed', 'the Kubernetes API answered with something that is not an object');
}

export function map(object: Json, key: string): Json {
  const value = object[key];
  return isRecord(value) ? value : {};
}

export function objects(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

export function text(object: Json, key: string): string | undefined {
  const value = object[key];
  return typeof value === 'string' ? value : undefined;
}

export function number(object: Json, key: string): number | undefined {
  const value = object[key];
  return typeof value === 'number' ? value : undefined;
}

export function texts(object: Json, key: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(map(object, key)).flatMap(([name, value]) => (typeof value === 'string' ? [[name, value]] : [])),
  );
}
