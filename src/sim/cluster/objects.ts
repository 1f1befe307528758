/** Builds Kubernetes objects from the cluster's state: Nodes, kube-system pods, workloads and Leases. */
import type { Latencies } from '../latencies.ts';
import { seededUuid } from '../seeded.ts';
import type { ClusterState, World } from '../machine/turn.ts';
import { imageSpace } from '../machine/image-space.ts';
import { extendedResourcesOf, discoveredLabels } from './devices.ts';
import { readinessOf, type KubernetesNode, type NodeReadiness } from './kubernetes.ts';

export interface ClusterSnapshot {
  readonly world: World;
  readonly cluster: ClusterState;
  readonly now: number;
  readonly latencies: Latencies;
}

export type KubernetesObject = Readonly<Record<string, unknown>> & { readonly metadata: ObjectMeta };

export interface ObjectMeta {
  readonly name: string;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly [key: string]: unknown;
}

export function nodeObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return Object.values(snapshot.cluster.kubernetes.nodes)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((node) => nodeObject(node, snapshot));
}

function nodeObject(node: KubernetesNode, snapshot: ClusterSnapshot): KubernetesObject {
  const { now, latencies, world, cluster } = snapshot;
  const readiness = readinessOf(node, now, latencies.nodeMonitorGrace);
  const definition = world.machines[node.machine]?.definition;
  const kubelet = world.machines[node.machine]?.run?.following['kubelet'];
  const resources = {
    cpu: String(definition?.cores ?? 4),
    memory: `${Math.round((definition?.memoryBytes ?? 0) / 1024)}Ki`,
    pods: kubelet?.maxPods ?? '110',
    ...(kubelet?.hugePages !== undefined && { 'hugepages-2Mi': kubelet.hugePages }),
    ...extendedResourcesOf(snapshot, node),
  };
  const hasDiskPressure = definition !== undefined && isUnderPressure(node, snapshot);
  const taints = taintsOf(node, readiness, hasDiskPressure);

  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name: node.name,
      uid: node.uid,
      resourceVersion: String(cluster.kubernetes.resourceVersion),
      creationTimestamp: timeText(node.registeredAt),
      labels: { ...node.labels, ...discoveredLabels(snapshot, node) },
      annotations: { ...node.annotations, ...ownershipAnnotations(node) },
      managedFields: managedFieldsOf(node),
    },
    spec: {
      podCIDR: node.podCidr,
      podCIDRs: [node.podCidr],
      ...(node.unschedulable ? { unschedulable: true } : {}),
      ...(taints.length > 0 ? { taints } : {}),
    },
    status: {
      addresses: [
        ...node.addresses.map((address) => ({ type: 'InternalIP', address })),
        { type: 'Hostname', address: node.name },
      ],
      capacity: resources,
      allocatable: resources,
      conditions: nodeConditions(node, { readiness, hasDiskPressure, now }),
      nodeInfo: nodeInfo(node, snapshot),
      images: [SANDBOX_IMAGE],
    },
  };
}

/** The one image that every Node lists. */
const SANDBOX_IMAGE = {
  names: [`registry.k8s.io/pause@sha256:${'0'.repeat(64)}`, 'registry.k8s.io/pause:3.10'],
  sizeBytes: 320_368,
};

/** Whether the Node has disk pressure. Always false while the kubelet is down, because the kubelet reports this condition. */
export function isUnderPressure(node: KubernetesNode, { world }: ClusterSnapshot): boolean {
  const machine = world.machines[node.machine];
  return machine !== undefined && node.isKubeletUp && imageSpace(machine).isUnderPressure;
}

function ownershipAnnotations({ owned }: KubernetesNode): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(owned).flatMap(([kind, keys]: [string, readonly string[]]) =>
      keys.length === 0 ? [] : [[`talos.dev/owned-${kind}`, JSON.stringify(keys)] as const],
    ),
  );
}

/** One entry per manager that wrote labels, annotations, taints or the cordon. The kubelet's own fields are left out. */
function managedFieldsOf({ writers }: KubernetesNode): readonly Readonly<Record<string, unknown>>[] {
  const managers = new Set(Object.values(writers).map(({ manager }) => manager));
  return [...managers].map((manager) => {
    const own = Object.entries(writers).filter(([, writer]) => writer.manager === manager);
    const keysOf = (kind: string): Readonly<Record<string, unknown>> => {
      const keys = own.flatMap(([path]) => (path.startsWith(`${kind}/`) ? [path.slice(kind.length + 1)] : []));
      return keys.length === 0 ? {} : { [`f:${kind}`]: Object.fromEntries(keys.map((key) => [`f:${key}`, {}])) };
    };

    return {
      manager,
      operation: 'Update',
      apiVersion: 'v1',
      time: timeText(Math.max(...own.map(([, { at }]) => at))),
      fieldsType: 'FieldsV1',
      fieldsV1: {
        'f:metadata': { ...keysOf('labels'), ...keysOf('annotations') },
        'f:spec': Object.fromEntries(
          own.flatMap(([path]) => (path === 'taints' || path === 'unschedulable' ? [[`f:${path}`, {}] as const] : [])),
        ),
      },
    };
  });
}

/** Formats a time as Kubernetes does, in whole seconds. */
export function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19)}Z`;
}

function nodeConditions(
  node: KubernetesNode,
  {
    readiness,
    hasDiskPressure,
    now,
  }: { readonly readiness: NodeReadiness; readonly hasDiskPressure: boolean; readonly now: number },
): readonly Readonly<Record<string, string>>[] {
  const times = {
    lastHeartbeatTime: timeText(node.isKubeletUp ? now : node.heardAt),
    lastTransitionTime: timeText(node.registeredAt),
  };
  const pressure = readiness === 'Unknown' ? 'Unknown' : 'False';
  const condition = (
    type: string,
    status: string,
    reason: string,
    message: string,
  ): Readonly<Record<string, string>> => ({
    type,
    status,
    reason,
    message,
    ...times,
  });

  return [
    condition('MemoryPressure', pressure, 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'),
    hasDiskPressure
      ? condition('DiskPressure', 'True', 'KubeletHasDiskPressure', 'kubelet has disk pressure')
      : condition('DiskPressure', pressure, 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'),
    condition('PIDPressure', pressure, 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'),
    readyCondition(readiness, condition),
  ];
}

function nodeInfo(node: KubernetesNode, { world }: ClusterSnapshot): Readonly<Record<string, string>> {
  const machine = world.machines[node.machine];
  return {
    machineID: seededUuid(world.seed, `${node.machine}/machine-id`).replaceAll('-', ''),
    systemUUID: machine?.definition.uuid ?? '',
    bootID: node.bootId,
    kernelVersion: node.kernel,
    osImage: `Talos (${node.talos})`,
    containerRuntimeVersion: 'containerd://2.1.5',
    kubeletVersion: node.kubeletVersion,
    kubeProxyVersion: '',
    operatingSystem: 'linux',
    architecture: machine?.definition.arch ?? 'amd64',
  };
}

function readyCondition(
  readiness: NodeReadiness,
  condition: (type: string, status: string, reason: string, message: string) => Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  switch (readiness) {
    case 'True':
      return condition('Ready', 'True', 'KubeletReady', 'kubelet is posting ready status');
    case 'False':
      return condition(
        'Ready',
        'False',
        'KubeletNotReady',
        'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized',
      );
    case 'Unknown':
      return condition('Ready', 'Unknown', 'NodeStatusUnknown', 'Kubelet stopped posting node status.');
  }
}

function taintsOf(
  node: KubernetesNode,
  readiness: NodeReadiness,
  hasDiskPressure: boolean,
): readonly Readonly<Record<string, string>>[] {
  const own = node.taints.map((taint) => ({
    key: taint.key,
    effect: taint.effect,
    ...(taint.value === undefined ? {} : { value: taint.value }),
  }));
  const cordon = node.unschedulable ? [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }] : [];
  const unready =
    readiness === 'True'
      ? []
      : [
          {
            key: readiness === 'Unknown' ? 'node.kubernetes.io/unreachable' : 'node.kubernetes.io/not-ready',
            effect: 'NoSchedule',
          },
        ];
  const pressure = hasDiskPressure ? [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }] : [];

  return [...own, ...cordon, ...unready, ...pressure];
}

export function leaseObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return Object.values(snapshot.cluster.kubernetes.nodes).map((node) => ({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: node.name, namespace: 'kube-node-lease' },
    spec: {
      holderIdentity: node.name,
      leaseDurationSeconds: 40,
      renewTime: new Date(node.isKubeletUp ? snapshot.now : node.heardAt).toISOString().replace('Z', '000Z'),
    },
  }));
}

export interface PodOptions {
  readonly name: string;
  /** Defaults to `kube-system`. */
  readonly namespace?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly image: string;
  readonly isReady: boolean;
  readonly annotations?: Readonly<Record<string, string>>;
  /** The name of the DaemonSet that owns the pod. */
  readonly daemonSet?: string;
}

export function podObject(
  snapshot: ClusterSnapshot,
  node: KubernetesNode | undefined,
  options: PodOptions,
): KubernetesObject {
  const status = options.isReady ? 'True' : 'False';
  const hostIP = node?.addresses[0];

  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: options.name,
      namespace: options.namespace ?? 'kube-system',
      uid: seededUuid(snapshot.world.seed, `pod/${options.name}`),
      labels: options.labels,
      annotations: options.annotations ?? {},
      ...(options.daemonSet === undefined ? {} : { ownerReferences: [daemonSetOwner(snapshot, options.daemonSet)] }),
    },
    spec: {
      ...(node === undefined ? {} : { nodeName: node.name }),
      containers: [{ name: options.labels['k8s-app'] ?? options.name, image: options.image }],
      hostNetwork: true,
    },
    status: {
      phase: node === undefined || !options.isReady ? 'Pending' : 'Running',
      ...(hostIP === undefined ? {} : { hostIP, podIP: hostIP }),
      conditions: [
        { type: 'PodScheduled', status: node === undefined ? 'False' : 'True' },
        { type: 'Initialized', status },
        { type: 'ContainersReady', status },
        { type: 'Ready', status },
      ],
      containerStatuses: [
        {
          name: options.labels['k8s-app'] ?? options.name,
          ready: options.isReady,
          restartCount: 0,
          image: options.image,
          imageID: '',
          state: options.isReady ? { running: {} } : { waiting: { reason: 'ContainerCreating' } },
        },
      ],
    },
  };
}

function daemonSetOwner({ world }: ClusterSnapshot, name: string): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    name,
    uid: seededUuid(world.seed, `daemonset/${name}`),
    controller: true,
  };
}
