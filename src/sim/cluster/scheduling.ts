/** A minimal scheduler. It considers readiness, cordons, taints, node selectors, volumes and resource requests. */
import { flagAt, listAt, textAt, textMapAt, treeAt, type Tree } from '../machine/tree.ts';
import { hasDevicesFor } from './devices.ts';
import { readinessOf, type KubernetesNode } from './kubernetes.ts';
import { storageClasses } from './longhorn.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

/** Picks the least loaded node that fits. Undefined if none fits, so the pod stays Pending. `pods` lists all existing pods. */
export function schedulePod(snapshot: ClusterSnapshot, pod: Tree, pods: readonly Tree[]): KubernetesNode | undefined {
  if (!hasDefaultProfile(snapshot)) return undefined;

  const fitting = Object.values(snapshot.cluster.kubernetes.nodes).filter(
    (node) => mayRunOn(snapshot, pod, node) && hasRoom(snapshot, pod, node, pods),
  );
  const owner = textAt(listAt(pod, 'metadata', 'ownerReferences')[0], 'uid');
  const loadOf = ({ name }: KubernetesNode): number =>
    pods
      .filter((other) => textAt(other, 'spec', 'nodeName') === name)
      .reduce(
        (sum, other) => sum + (textAt(listAt(other, 'metadata', 'ownerReferences')[0], 'uid') === owner ? 100 : 1),
        0,
      );

  return fitting.toSorted((one, other) => loadOf(one) - loadOf(other) || (one.name < other.name ? -1 : 1))[0];
}

/** A scheduler ignores the pods of a name that none of its profiles has. The Lease is assumed to stay with one that still has the default. */
function hasDefaultProfile({ cluster, world }: ClusterSnapshot): boolean {
  return Object.values(cluster.kubernetes.nodes).some(({ machine }) => {
    const run = world.machines[machine]?.run;
    const profiles = listAt(run?.config?.facts.components['kube-scheduler'].rest, 'config', 'profiles');
    const names = profiles.map((profile) => textAt(profile, 'schedulerName') ?? DEFAULT_SCHEDULER);

    return run?.staticPods['kube-scheduler'] !== undefined && (names.length === 0 || names.includes(DEFAULT_SCHEDULER));
  });
}

const DEFAULT_SCHEDULER = 'default-scheduler';

/** The one form of node affinity that is simulated: a list of node names. */
function isAmongNamedNodes(pod: Tree, node: KubernetesNode): boolean {
  const required = treeAt(pod, 'spec', 'affinity', 'nodeAffinity', 'requiredDuringSchedulingIgnoredDuringExecution');

  return listAt(required, 'nodeSelectorTerms')
    .flatMap((term) => listAt(term, 'matchFields'))
    .every((field) => listAt(field, 'values').includes(node.name));
}

function mayRunOn(snapshot: ClusterSnapshot, pod: Tree, node: KubernetesNode): boolean {
  const pinned = hostsOfVolumes(snapshot, pod);
  return (
    isNodeReadyForPod(snapshot, pod, node) &&
    (!node.unschedulable || isTolerated(pod, UNSCHEDULABLE)) &&
    isAmongNamedNodes(pod, node) &&
    hasDevicesFor(snapshot, pod, node) &&
    hasProvisioners(snapshot, pod, node) &&
    pinned.every((host) => host === node.labels['kubernetes.io/hostname']) &&
    matchesPlacement(pod, node)
  );
}

/** Until the pod network is up, only host-network pods that tolerate the not-ready taint can run. */
export function isNodeReadyForPod({ now, latencies }: ClusterSnapshot, pod: Tree, node: KubernetesNode): boolean {
  const readiness = readinessOf(node, now, latencies.nodeMonitorGrace);
  if (readiness !== 'False') return readiness === 'True';
  return flagAt(pod, 'spec', 'hostNetwork') === true && isTolerated(pod, NOT_READY);
}

const UNSCHEDULABLE = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };
const NOT_READY = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

/** Checks the node selector and taints, which also decide where a DaemonSet runs. */
export function matchesPlacement(pod: Tree, node: KubernetesNode): boolean {
  return (
    Object.entries(textMapAt(pod, 'spec', 'nodeSelector')).every(([key, value]) => node.labels[key] === value) &&
    node.taints.every((taint) => taint.effect === 'PreferNoSchedule' || isTolerated(pod, taint))
  );
}

function isTolerated(pod: Tree, taint: KubernetesNode['taints'][number]): boolean {
  return listAt(pod, 'spec', 'tolerations').some((toleration) => {
    const key = textAt(toleration, 'key');
    const effect = textAt(toleration, 'effect');
    const isSame = textAt(toleration, 'operator') === 'Exists' || textAt(toleration, 'value') === taint.value;
    return (key === undefined || key === taint.key) && (effect === undefined || effect === taint.effect) && isSame;
  });
}

/** The name of each CSI provisioner's node plugin DaemonSet. */
const NODE_PLUGINS: Readonly<Record<string, string>> = {
  'driver.longhorn.io': 'longhorn-manager',
  'csi.proxmox.sinextra.dev': 'proxmox-csi-plugin-node',
};

/** A pod cannot start if a claim's StorageClass is missing, or if the node lacks that class's CSI plugin. */
function hasProvisioners(snapshot: ClusterSnapshot, pod: Tree, node: KubernetesNode): boolean {
  const mounts = (storageClass: KubernetesObject): boolean =>
    storedObjects(snapshot, 'DaemonSet')
      .filter(({ metadata }) => metadata.name === NODE_PLUGINS[textAt(storageClass, 'provisioner') ?? ''])
      .every((plugin) => matchesPlacement(treeAt(plugin, 'spec', 'template'), node));
  const known = new Set(
    storageClasses(snapshot)
      .filter(mounts)
      .map(({ metadata }) => metadata.name),
  );

  return claimsOf(snapshot, pod).every((claim) => {
    const name = textAt(claim, 'spec', 'storageClassName');
    return name === undefined || textAt(claim, 'spec', 'volumeName') !== undefined || known.has(name);
  });
}

function claimsOf(snapshot: ClusterSnapshot, pod: Tree): readonly KubernetesObject[] {
  const namespace = textAt(pod, 'metadata', 'namespace');
  const names = listAt(pod, 'spec', 'volumes').map((volume) => textAt(volume, 'persistentVolumeClaim', 'claimName'));
  return storedObjects(snapshot, 'PersistentVolumeClaim').filter(
    ({ metadata }) => names.includes(metadata.name) && metadata.namespace === namespace,
  );
}

/** The hosts that the pod's local volumes pin it to. */
function hostsOfVolumes(snapshot: ClusterSnapshot, pod: Tree): readonly string[] {
  return claimsOf(snapshot, pod).flatMap((claim) => {
    const bound = storedObjects(snapshot, 'PersistentVolume').find(
      ({ metadata }) => metadata.name === textAt(claim, 'spec', 'volumeName'),
    );
    return listAt(bound, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms')
      .flatMap((term) => listAt(term, 'matchExpressions'))
      .filter((expression) => textAt(expression, 'key') === 'kubernetes.io/hostname')
      .flatMap((expression) => listAt(expression, 'values').map(String));
  });
}

function hasRoom({ world }: ClusterSnapshot, pod: Tree, node: KubernetesNode, pods: readonly Tree[]): boolean {
  const machine = world.machines[node.machine]?.definition;
  const others = pods.filter((other) => other !== pod && textAt(other, 'spec', 'nodeName') === node.name);
  const wanted = (resource: string): number =>
    [pod, ...others].reduce((sum, one) => sum + totalResourceRequest(one, resource), 0);

  return (
    wanted('cpu') <= (machine?.cores ?? 4) && wanted('memory') <= (machine?.memoryBytes ?? Number.POSITIVE_INFINITY)
  );
}

const UNITS: Readonly<Record<string, number>> = { m: 0.001, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, M: 1e6, G: 1e9 };

function totalResourceRequest(pod: Tree, resource: string): number {
  return listAt(pod, 'spec', 'containers').reduce<number>((sum, container) => {
    const [, number = '0', unit = ''] =
      /^([\d.]+)(\w*)$/.exec(textAt(treeAt(container, 'resources', 'requests'), resource) ?? '') ?? [];
    return sum + Number(number) * (UNITS[unit] ?? 1);
  }, 0);
}
