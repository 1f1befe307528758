/** The lists of a session that return the port's own types. */
import { NODES, RUNTIME_CLASSES } from './kinds/cluster.ts';
import type { KubernetesObject, ObjectCondition } from './kinds/fields.ts';
import type {
  FieldWriter,
  KubernetesCondition,
  KubernetesEvent,
  KubernetesNode,
  KubernetesPod,
  KubernetesSession,
  LonghornNode,
  ObjectServer,
  Workload,
} from './port.ts';
import { PODS, EVENTS, lastSeen, type Pod, type ObjectEvent } from './kinds/pods.ts';
import { listKind, type ObjectOf } from './kinds/kind.ts';
import { STORAGE_CLASSES } from './kinds/storage.ts';
import { DEPLOYMENTS, DAEMON_SETS, podCounts, type WorkloadObject } from './kinds/workloads.ts';
import { LONGHORN_NODES } from './kinds/replicated-storage.ts';

type TypedLists = Pick<
  KubernetesSession,
  'nodes' | 'pods' | 'deployments' | 'daemonSets' | 'runtimeClasses' | 'storageClasses' | 'events' | 'longhornNodes'
>;

export function typedLists(server: ObjectServer): TypedLists {
  return {
    nodes: async (options = {}) => (await listKind(server, NODES, options)).map(nodeOf),
    pods: async (query, options = {}) => (await listKind(server, PODS, options, query)).map(podOf),
    deployments: async (query, options = {}) => (await listKind(server, DEPLOYMENTS, options, query)).map(workloadOf),
    daemonSets: async (query, options = {}) => (await listKind(server, DAEMON_SETS, options, query)).map(workloadOf),
    runtimeClasses: async (options = {}) =>
      (await listKind(server, RUNTIME_CLASSES, options)).map(({ metadata: { name }, handler }) => ({ name, handler })),
    storageClasses: async (options = {}) =>
      (await listKind(server, STORAGE_CLASSES, options)).map(({ metadata: { name }, provisioner = '' }) => ({
        name,
        provisioner,
      })),
    async events({ kind, reason }, options = {}) {
      const terms = [kind && `involvedObject.kind=${kind}`, reason && `reason=${reason}`].filter(Boolean);

      return (await listKind(server, EVENTS, options, { fieldSelector: terms.join(',') || undefined })).map(eventOf);
    },
    longhornNodes: async (options = {}) => (await listKind(server, LONGHORN_NODES, options)).map(longhornNodeOf),
  };
}

function nodeOf({ metadata, spec, status }: ObjectOf<typeof NODES>): KubernetesNode {
  const { kubeletVersion, osImage, bootID, systemUUID, machineID } = status.nodeInfo;

  return {
    name: metadata.name,
    labels: metadata.labels,
    annotations: metadata.annotations,
    internalIps: status.addresses.filter(({ type }) => type === 'InternalIP').map(({ address }) => address),
    kubeletVersion,
    osImage,
    bootId: bootID || undefined,
    systemUuid: systemUUID.toLowerCase() || undefined,
    machineId: machineID || undefined,
    conditions: status.conditions.map(portCondition),
    unschedulable: spec.unschedulable,
    podRanges: spec.podCIDRs.length > 0 ? spec.podCIDRs : undefined,
    allocatable: status.allocatable,
    taints: spec.taints.map(({ key, value, effect }) =>
      value === undefined ? { key, effect } : { key, effect, value },
    ),
    writers: writersOf(metadata),
  };
}

/** Maps a Node's fields to their writers. If several managers share a field, the most recent one counts. */
function writersOf({ managedFields }: KubernetesObject['metadata']): Readonly<Record<string, FieldWriter>> {
  const oldestFirst = managedFields.toSorted((one, other) => one.time - other.time);

  return Object.fromEntries(
    oldestFirst.flatMap(({ manager, time, fieldsV1: { 'f:metadata': own, 'f:spec': spec = {} } }) => {
      const keysOf = (kind: 'labels' | 'annotations'): readonly string[] =>
        Object.keys(own[`f:${kind}`] ?? {}).flatMap((key) => (key.startsWith('f:') ? `${kind}/${key.slice(2)}` : []));
      const ofSpec = ['taints', 'unschedulable'].filter((name) => `f:${name}` in spec);

      return [...keysOf('labels'), ...keysOf('annotations'), ...ofSpec].map((path) => [
        path,
        { manager, at: time || undefined },
      ]);
    }),
  );
}

function podOf({ metadata: { name, labels, annotations }, spec, status }: Pod): KubernetesPod {
  return {
    name,
    labels,
    annotations,
    nodeName: spec.nodeName,
    hostIp: status.hostIP,
    phase: status.phase || 'Unknown',
    conditions: status.conditions.map(portCondition),
  };
}

function workloadOf(workload: WorkloadObject): Workload {
  const { name, labels } = workload.metadata;

  return { name, labels, ...podCounts(workload) };
}

function eventOf(event: ObjectEvent): KubernetesEvent {
  const { reason, message, involvedObject, source, series } = event;

  return {
    reason,
    message,
    object: { kind: involvedObject.kind, name: involvedObject.name },
    count: series.count ?? event.count ?? 1,
    at: lastSeen(event),
    // Legacy event recorders, such as the kubelet's, set `source.host`. Newer ones set `reportingInstance`.
    nodeName: (source.host ?? event.reportingInstance) || undefined,
  };
}

function longhornNodeOf({ metadata, status }: ObjectOf<typeof LONGHORN_NODES>): LonghornNode {
  return {
    name: metadata.name,
    conditions: status.conditions.map(portCondition),
    disks: Object.entries(status.diskStatus).map(([name, disk]) => ({
      path: disk.diskPath ?? name,
      conditions: disk.conditions.map(portCondition),
    })),
  };
}

function portCondition({ type, status, reason, message }: ObjectCondition): KubernetesCondition {
  return { type, status: status === 'True' || status === 'False' ? status : 'Unknown', reason, message };
}
