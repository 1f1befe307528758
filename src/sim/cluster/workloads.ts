/**
 * Minimal workload controllers. Deployments and StatefulSets get pods that are stored as objects, stay on their node and take time to stop.
 * Reconciliation runs whenever a client requests pods or endpoints. No container code is run.
 */
import { isCniAgent } from './cni-agent.ts';
import { flagAt, listAt, numberAt, textAt, textMapAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, updateCluster } from '../machine/turn.ts';
import { seededHex, seededUuid } from '../seeded.ts';
import type { Simulation } from '../simulation.ts';
import { readinessOf, type KubernetesNode } from './kubernetes.ts';
import { storedObjects } from './manifests.ts';
import { podObject, timeText, type ClusterSnapshot, type KubernetesObject } from './objects.ts';
import { matchesPlacement, isNodeReadyForPod, schedulePod } from './scheduling.ts';
import { isSystemWorkload } from './system-pods.ts';
import { countsOf } from './workload-counts.ts';
import { probeStatus, pullStatus } from './probe-pods.ts';
import { withResolver } from './pod-resolver.ts';
import { ciliumCrashesOn } from './cilium.ts';
import { podCrashCount } from '../machine/crash-loop.ts';

/** Pods are evicted from an unreachable node after this long (`DefaultTolerationSeconds`). */
const UNREACHABLE_MS = 300_000;
/** The taint evicts the pods, and the garbage collector deletes them by force (kubernetes pkg/controller/podgc). */
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
/** How long a pod takes to stop, unless its annotation says otherwise. */
const STOP_MS = 2_000;
/** A simulator-only annotation: how many seconds the pod takes to stop. */
const STOPS_AFTER_ANNOTATION = 'simulated/stops-after';
/** A simulator-only annotation: the pod's first container logs this line and exits, again and again. */
const CRASH_ANNOTATION = 'simulated/exits-with';

type Pods = Readonly<Record<string, Tree>>;

/** Brings the pods up to date. */
export function reconcilePods(simulation: Simulation, machine: string, snapshot: ClusterSnapshot): void {
  const before = podsIn(snapshot.cluster.kubernetes.written);
  const after = reconciledPods(snapshot, before);
  if (after === before) return;

  simulation.act(machine, (turn) => {
    const cluster = clusterOf(turn);
    if (cluster === undefined) return;

    const { kubernetes } = cluster;
    const others = Object.fromEntries(Object.entries(kubernetes.written).filter(([key]) => !isPodKey(key)));
    updateCluster(turn, {
      ...cluster,
      kubernetes: { ...kubernetes, written: { ...others, ...after }, resourceVersion: kubernetes.resourceVersion + 1 },
    });
  });
}

function podsIn(written: Pods): Pods {
  return Object.fromEntries(Object.entries(written).filter(([key]) => isPodKey(key)));
}

function isPodKey(key: string): boolean {
  return key.startsWith('v1 pods ');
}

/** Computes the pods after one reconciliation. Returns the same object if nothing changes. */
function reconciledPods(snapshot: ClusterSnapshot, before: Pods): Pods {
  const pods = new Map(Object.entries(before));
  let isChanged = false;
  const put = (key: string, pod: Tree | undefined): void => {
    isChanged = true;
    if (pod === undefined) pods.delete(key);
    else pods.set(key, pod);
  };
  const workloads = podControllers(snapshot);
  const owners = new Set([
    ...workloads.map(({ owner }) => owner['uid']),
    ...['Job', 'CronJob'].flatMap((kind) => storedObjects(snapshot, kind)).map(({ metadata }) => metadata['uid']),
  ]);

  for (const [key, pod] of pods) {
    const owner = textAt(listAt(pod, 'metadata', 'ownerReferences')[0], 'uid');
    if (hasEnded(snapshot, pod)) put(key, undefined);
    else if (!isDeleting(pod) && ((owner !== undefined && !owners.has(owner)) || isOnUnreachableNode(snapshot, pod)))
      put(key, markTerminating(pod, snapshot.now));
  }

  for (const workload of workloads) {
    for (const pod of missingPods(snapshot, workload, [...pods.values()]))
      put(`v1 pods ${textAt(pod, 'metadata', 'namespace') ?? ''} ${textAt(pod, 'metadata', 'name') ?? ''}`, pod);
  }

  for (const [key, pod] of pods) {
    if (textAt(pod, 'spec', 'nodeName') !== undefined) continue;
    const node = schedulePod(snapshot, pod, [...pods.values()]);
    if (node !== undefined)
      put(key, withResolver(snapshot, node, { ...pod, spec: { ...treeAt(pod, 'spec'), nodeName: node.name } }));
  }

  return isChanged ? Object.fromEntries(pods) : before;
}

interface PodController {
  readonly workload: KubernetesObject;
  readonly isStateful: boolean;
  readonly owner: Readonly<Record<string, unknown>>;
  /** The template hash in the names of a Deployment's pods. */
  readonly hash: string;
}

function podControllers(snapshot: ClusterSnapshot): readonly PodController[] {
  return [
    ...storedObjects(snapshot, 'Deployment').map((workload) => {
      const { name, namespace } = workload.metadata;
      const template = JSON.stringify(treeAt(workload, 'spec', 'template'));
      const hash = seededHex(snapshot.world.seed, `${namespace ?? ''}/${name}/${template}`, 4);
      const uid = seededUuid(snapshot.world.seed, `replicaset/${namespace ?? ''}/${name}/${hash}`);
      const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${name}-${hash}`, uid, controller: true };
      return { workload, isStateful: false, owner, hash };
    }),
    ...storedObjects(snapshot, 'StatefulSet').map((workload) => {
      const { name, uid } = workload.metadata;
      return {
        workload,
        isStateful: true,
        owner: { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid, controller: true },
        hash: '',
      };
    }),
  ];
}

/**
 * The pods to write to reach the replica count. A Deployment replaces a terminating pod at once; a StatefulSet waits until it is gone. Surplus
 * pods are marked for deletion.
 */
function missingPods(snapshot: ClusterSnapshot, set: PodController, all: readonly Tree[]): readonly Tree[] {
  const own = all.filter((pod) => textAt(listAt(pod, 'metadata', 'ownerReferences')[0], 'uid') === set.owner['uid']);
  const wanted = numberAt(set.workload, 'spec', 'replicas') ?? 1;
  const activePods = set.isStateful ? own : own.filter((pod) => !isDeleting(pod));
  const surplus = activePods.slice(wanted).filter((pod) => !isDeleting(pod));
  if (surplus.length > 0) return surplus.map((pod) => markTerminating(pod, snapshot.now));

  const { name } = set.workload.metadata;
  if (!set.isStateful)
    return Array.from({ length: wanted - activePods.length }, (_, index) => {
      const suffix = seededHex(snapshot.world.seed, `${name}/${snapshot.now}/${own.length + index}`, 3).slice(0, 5);
      return newPod(snapshot, set, `${name}-${set.hash}-${suffix}`);
    });

  const names = new Set(own.map((pod) => textAt(pod, 'metadata', 'name')));
  return Array.from({ length: wanted }, (_, index) => `${name}-${index}`)
    .filter((pod) => !names.has(pod))
    .map((pod) => newPod(snapshot, set, pod));
}

function newPod(snapshot: ClusterSnapshot, { workload, owner, hash }: PodController, name: string): Tree {
  const template = treeAt(workload, 'spec', 'template');
  const { namespace = 'default' } = workload.metadata;

  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace,
      uid: seededUuid(snapshot.world.seed, `pod/${namespace}/${name}/${snapshot.now}`),
      resourceVersion: String(snapshot.cluster.kubernetes.resourceVersion + 1),
      creationTimestamp: timeText(snapshot.now),
      labels: { ...textMapAt(template, 'metadata', 'labels'), ...(hash === '' ? {} : { 'pod-template-hash': hash }) },
      annotations: textMapAt(template, 'metadata', 'annotations'),
      ownerReferences: [owner],
      ...(listAt(template, 'metadata', 'finalizers').length === 0
        ? {}
        : { finalizers: listAt(template, 'metadata', 'finalizers') }),
    },
    spec: { terminationGracePeriodSeconds: 30, ...treeAt(template, 'spec') },
  };
}

export function isDeleting(pod: unknown): boolean {
  return textAt(pod, 'metadata', 'deletionTimestamp') !== undefined;
}

/** Marks the pod as terminating. The kubelet kills it when its grace period ends. */
export function markTerminating(pod: Tree, now: number): Tree {
  if (isDeleting(pod)) return pod;

  const seconds = numberAt(pod, 'spec', 'terminationGracePeriodSeconds') ?? 30;
  const metadata = {
    ...treeAt(pod, 'metadata'),
    deletionTimestamp: timeText(now + seconds * 1_000),
    deletionGracePeriodSeconds: seconds,
  };

  return { ...pod, metadata };
}

/** Whether the pod can be removed: it has stopped and has no finalizers, or its Node is gone or out of service. */
function hasEnded({ cluster, now }: ClusterSnapshot, pod: Tree): boolean {
  const name = textAt(pod, 'spec', 'nodeName');
  const node = name === undefined ? undefined : cluster.kubernetes.nodes[name];
  if (name !== undefined && node === undefined) return true;
  if (node?.isKubeletUp === false && node.taints.some(({ key }) => key === OUT_OF_SERVICE)) return true;
  if (!isDeleting(pod) || listAt(pod, 'metadata', 'finalizers').length > 0) return false;
  if (node === undefined) return true;

  const graceMs = (numberAt(pod, 'metadata', 'deletionGracePeriodSeconds') ?? 0) * 1_000;
  const deletionRequestedAt = Date.parse(textAt(pod, 'metadata', 'deletionTimestamp') ?? '') - graceMs;
  const stopMs = Number(textMapAt(pod, 'metadata', 'annotations')[STOPS_AFTER_ANNOTATION] ?? STOP_MS / 1_000) * 1_000;
  return node.isKubeletUp && now - deletionRequestedAt >= Math.min(graceMs, stopMs);
}

function isOnUnreachableNode({ cluster, now }: ClusterSnapshot, pod: Tree): boolean {
  const node = cluster.kubernetes.nodes[textAt(pod, 'spec', 'nodeName') ?? ''];
  return node !== undefined && !node.isKubeletUp && now - node.heardAt >= UNREACHABLE_MS;
}

/** The pods of Deployments, StatefulSets and DaemonSets, plus pods that clients created directly. Each has the status from its kubelet. */
export function workloadPods(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return [...storedObjects(snapshot, 'Pod').map((pod) => withStatus(snapshot, pod)), ...daemonPods(snapshot)];
}

/** A stored status overrides the computed one, so that a test can mark a pod unhealthy. */
function withStatus(snapshot: ClusterSnapshot, pod: KubernetesObject): KubernetesObject {
  const node = snapshot.cluster.kubernetes.nodes[textAt(pod, 'spec', 'nodeName') ?? ''];
  const isStarted = node !== undefined && isNodeReadyForPod(snapshot, pod, node);
  const crash = isStarted ? crashOf(pod) : undefined;
  const isRunning = isStarted && crash === undefined;
  const { name, namespace, labels = {} } = pod.metadata;
  const image = textAt(listAt(pod, 'spec', 'containers')[0], 'image') ?? '';
  const basePod = podObject(snapshot, node, {
    name,
    namespace,
    labels,
    image,
    isReady: isRunning,
  });
  const over =
    isRunning && hasCompleted(pod, snapshot.now) ? { ...COMPLETED_STATUS, ...probeStatus(snapshot, pod) } : {};
  const state = { waiting: { reason: 'CrashLoopBackOff', message: 'back-off 40s restarting failed container' } };
  const looping = crash && { containerStatuses: [{ name: crash.container, ready: false, restartCount: 3, state }] };
  const unpulled = isStarted ? pullStatus(snapshot, pod) : {};

  return {
    ...pod,
    status: { ...treeAt(basePod, 'status'), ...over, ...looping, ...unpulled, ...treeAt(pod, 'status') },
  };
}

/** The container and the last log line of a pod that is made to crash. */
export function crashOf(pod: KubernetesObject): { readonly container: string; readonly line: string } | undefined {
  const line = textAt(pod, 'metadata', 'annotations', CRASH_ANNOTATION);
  return line === undefined
    ? undefined
    : { container: textAt(listAt(pod, 'spec', 'containers')[0], 'name') ?? '', line };
}

/** A run-once pod runs no code, and succeeds after a few seconds. */
function hasCompleted(pod: KubernetesObject, now: number): boolean {
  const age = now - Date.parse(textAt(pod, 'metadata', 'creationTimestamp') ?? '');
  return textAt(pod, 'spec', 'restartPolicy') === 'Never' && age >= 5_000;
}

const COMPLETED_STATUS = {
  phase: 'Succeeded',
  conditions: [
    { type: 'PodScheduled', status: 'True' },
    { type: 'Ready', status: 'False', reason: 'PodCompleted' },
  ],
  containerStatuses: [],
};

function isReady({ now, latencies }: ClusterSnapshot, node: KubernetesNode): boolean {
  return readinessOf(node, now, latencies.nodeMonitorGrace) === 'True';
}

function daemonPods(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return storedObjects(snapshot, 'DaemonSet')
    .filter((set) => !isSystemWorkload(set))
    .flatMap((set) => daemonPodsOf(snapshot, set));
}

function daemonPodsOf(snapshot: ClusterSnapshot, set: KubernetesObject): readonly KubernetesObject[] {
  const template = treeAt(set, 'spec', 'template');
  const { name, namespace = 'default' } = set.metadata;
  const needsNoNetwork = flagAt(template, 'spec', 'hostNetwork') === true && !isCniAgent(set);

  return Object.values(snapshot.cluster.kubernetes.nodes)
    .filter((node) => matchesPlacement(template, node))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map((node, index) => {
      const pod = podObject(snapshot, node, {
        name: `${name}-${index}`,
        namespace,
        labels: textMapAt(template, 'metadata', 'labels'),
        image: textAt(listAt(template, 'spec', 'containers')[0], 'image') ?? '',
        isReady: (needsNoNetwork ? node.isKubeletUp : isReady(snapshot, node)) && !crashesOnNode(set, node),
        daemonSet: name,
      });

      return crashesOnNode(set, node) && node.isKubeletUp ? inCrashLoop(pod, set, snapshot.now) : pod;
    });
}

/** The crashes count from the DaemonSet's creation or last restart. */
function inCrashLoop(pod: KubernetesObject, set: KubernetesObject, now: number): KubernetesObject {
  const restartedAt = textAt(set, 'spec', 'template', 'metadata', 'annotations', 'kubectl.kubernetes.io/restartedAt');
  const restartCount = podCrashCount(
    now - Date.parse(restartedAt ?? textAt(set, 'metadata', 'creationTimestamp') ?? ''),
  );
  const container = {
    name: set.metadata.name,
    ready: false,
    restartCount,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
  };

  return { ...pod, status: { ...treeAt(pod, 'status'), containerStatuses: [container] } };
}

/**
 * Whether the DaemonSet's pod crashes on this node. The Proxmox CSI plugin exits if the node has no topology labels (proxmox-csi-plugin
 * cmd/node/main.go).
 */
function crashesOnNode(daemonSet: KubernetesObject, node: KubernetesNode): boolean {
  const { name } = daemonSet.metadata;
  if (name === 'cilium') return ciliumCrashesOn(daemonSet, node);
  return name === 'proxmox-csi-plugin-node' && node.labels['topology.kubernetes.io/zone'] === undefined;
}

/** The stored workloads of a kind, with a status computed from their pods. */
export function storedWorkloads(
  snapshot: ClusterSnapshot,
  kind: 'DaemonSet' | 'Deployment' | 'StatefulSet',
): readonly KubernetesObject[] {
  const pods = kind === 'DaemonSet' ? [] : workloadPods(snapshot);
  const workloads = storedObjects(snapshot, kind).filter((workload) => !isSystemWorkload(workload));

  return workloads.map((workload) => {
    const own = kind === 'DaemonSet' ? daemonPodsOf(snapshot, workload) : podsOf(snapshot, workload, pods);
    const running = own.filter((pod) => textAt(pod, 'status', 'phase') === 'Running').length;
    const observedGeneration = numberAt(workload, 'metadata', 'generation') ?? 1;
    return { ...workload, status: { observedGeneration, ...countsOf(kind, own.length, running) } };
  });
}

function podsOf(
  snapshot: ClusterSnapshot,
  workload: KubernetesObject,
  pods: readonly KubernetesObject[],
): readonly KubernetesObject[] {
  const { name, namespace } = workload.metadata;
  const set = podControllers(snapshot).find(
    (other) =>
      other.workload.metadata.name === name &&
      other.workload.metadata.namespace === namespace &&
      textAt(other.workload, 'kind') === textAt(workload, 'kind'),
  );

  return pods.filter(
    (pod) => !isDeleting(pod) && textAt(listAt(pod, 'metadata', 'ownerReferences')[0], 'uid') === set?.owner['uid'],
  );
}

/** The replica count of a pod's controller. Undefined if the controller has no scale. */
export function scaleOf(snapshot: ClusterSnapshot, owner: unknown): number | undefined {
  const set = podControllers(snapshot).find((other) => other.owner['uid'] === textAt(owner, 'uid'));
  return set === undefined ? undefined : (numberAt(set.workload, 'spec', 'replicas') ?? 1);
}
