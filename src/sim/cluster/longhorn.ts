/**
 * Longhorn's Node objects, if its manager is installed. They outlive a wipe and the Kubernetes Node. Sources are files of longhorn-manager v1.12.0.
 * Its controllers run whenever a client asks for one of its objects.
 */
import { flagAt, numberAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, machineOf, updateCluster, updateMachine } from '../machine/turn.ts';
import { volumeViews } from '../machine/volume-views.ts';
import { backingPartition, writeFileOn } from '../machine/written-files.ts';
import type { Simulation } from '../simulation.ts';
import { readinessOf, type KubernetesNode } from './kubernetes.ts';
import { LONGHORN_API, longhornObjects, reconciledVolumes, replicasOn } from './longhorn-volumes.ts';
import { storedObjects } from './manifests.ts';
import { isUnderPressure, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

/** How often a node's disks are read (controller/monitor/disk_monitor.go). */
const MONITOR_MS = 30_000;

interface Trouble {
  readonly reason: string;
  readonly message: string;
}

/** The stored StorageClasses, plus the one that Longhorn's driver creates from its ConfigMap. */
export function storageClasses(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const own = storedObjects(snapshot, 'Deployment').some(({ metadata }) => metadata.name === 'longhorn-driver-deployer')
    ? storedObjects(snapshot, 'ConfigMap').find(({ metadata }) => metadata.name === 'longhorn-storageclass')
    : undefined;
  const provisioner = own === undefined ? undefined : 'driver.longhorn.io';
  const made = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'longhorn', uid: `${own?.metadata.uid ?? ''}-class` },
    provisioner,
  };

  return [...storedObjects(snapshot, 'StorageClass'), ...(own === undefined ? [] : [made])];
}

/** Lists Longhorn's Node objects. Returns undefined if Longhorn is not installed, since its kinds then do not exist. */
export function longhornNodes(snapshot: ClusterSnapshot): readonly KubernetesObject[] | undefined {
  return managerOf(snapshot) && longhornObjects(snapshot, 'Node');
}

function managerOf(snapshot: ClusterSnapshot): KubernetesObject | undefined {
  return storedObjects(snapshot, 'DaemonSet').find(({ metadata }) => metadata.name === 'longhorn-manager');
}

export function reconcileLonghorn(simulation: Simulation, machine: string, snapshot: ClusterSnapshot): void {
  const manager = managerOf(snapshot);
  if (manager === undefined) return;

  const { namespace = 'default' } = manager.metadata;
  const known = longhornObjects(snapshot, 'Node');
  const added = Object.keys(snapshot.cluster.kubernetes.nodes)
    .filter((name) => !known.some(({ metadata }) => metadata.name === name))
    .map((name) => ({
      apiVersion: LONGHORN_API,
      kind: 'Node',
      metadata: { name, namespace, uid: `longhorn-${name}` },
      spec: { allowScheduling: true },
    }));
  const nodes = [...known, ...added]
    .filter((node) => !isRemovable(snapshot, node))
    .map((node) => reconciledNode(simulation, snapshot, node));
  const entries = [...nodes, ...reconciledVolumes(snapshot, nodes)].map((object) => [
    [LONGHORN_API, `${textAt(object, 'kind')?.toLowerCase()}s`, object.metadata.namespace, object.metadata.name].join(
      ' ',
    ),
    object,
  ]);
  simulation.act(machine, (turn) => {
    const cluster = clusterOf(turn);
    if (cluster === undefined) return;

    const others = Object.entries(cluster.kubernetes.written).filter(
      ([key]) => !key.startsWith(`${LONGHORN_API} nodes `),
    );
    updateCluster(turn, {
      ...cluster,
      kubernetes: { ...cluster.kubernetes, written: Object.fromEntries([...others, ...entries]) },
    });
  });
}

/** webhook/resources/node/validator.go, Delete */
function isRemovable(snapshot: ClusterSnapshot, node: KubernetesObject): boolean {
  const { name } = node.metadata;
  const isGone = snapshot.cluster.kubernetes.nodes[name] === undefined;
  return isGone && flagAt(node, 'spec', 'allowScheduling') === false && replicasOn(snapshot, name).length === 0;
}

/** Why the webhook refuses to delete a Node, or to apply this merge patch to it (webhook/resources/node/validator.go). */
export function longhornNodeRefusal(snapshot: ClusterSnapshot, name: string, patch: unknown): string | undefined {
  const node = longhornObjects(snapshot, 'Node').find(({ metadata }) => metadata.name === name);
  if (node === undefined) return undefined;
  if (patch === undefined) return isRemovable(snapshot, node) ? undefined : `could not delete node ${name}`;

  for (const [id, disk] of Object.entries(treeAt(node, 'spec', 'disks'))) {
    const path = textAt(disk, 'path');
    const isUsed = flagAt(disk, 'allowScheduling') === true || replicasOn(snapshot, name, path).length > 0;
    if (treeAt(patch, 'spec', 'disks')[id] === null && isUsed)
      return `Delete Disk on node ${id} error: Please disable the disk ${path} and remove all replicas and backing images first`;
  }

  return undefined;
}

function reconciledNode(simulation: Simulation, snapshot: ClusterSnapshot, object: KubernetesObject): KubernetesObject {
  const { name } = object.metadata;
  const node = snapshot.cluster.kubernetes.nodes[name];
  const trouble =
    node === undefined
      ? {
          reason: 'KubernetesNodeGone',
          message: `Kubernetes node missing: node ${name} has been removed from the cluster`,
        }
      : notReadyReason(snapshot, node);
  const own = Object.entries(treeAt(object, 'spec', 'disks'));

  // Only a node without disks gets the default ones (controller/kubernetes_node_controller.go, syncDefaultDisks).
  const disks =
    own.length > 0 || node === undefined
      ? own
      : disksOf(snapshot, node).map(
          (path, index) => [`default-disk-${index + 1}`, { path, allowScheduling: true }] as const,
        );
  const statuses = disks.map(([id, disk]) => {
    const path = textAt(disk, 'path') ?? '';
    const before = own.length === 0 ? {} : treeAt(object, 'status', 'diskStatus', id);
    const title = `${id}(${path}) on node ${name}`;
    if (node !== undefined && trouble === undefined)
      return [id, monitoredDisk(simulation, node.machine, { path, title }, before)];

    // Pressure counts too, whichever disk is full (controller/node_controller.go, markAllDisksNotReadyWhenNodeNotReady).
    const waits = { reason: 'NodeNotReady', message: `Waiting for disk ${id} (${path}) on node ${name} to be ready` };
    return [id, { ...before, diskPath: path, nextCheckAt: 0, conditions: diskConditions(waits) }];
  });

  return {
    ...object,
    spec: { ...treeAt(object, 'spec'), disks: Object.fromEntries(disks) },
    status: { conditions: [condition('Ready', trouble)], diskStatus: Object.fromEntries(statuses) },
  };
}

/**
 * The first UUID of a disk stays on record, and a disk with another is not Ready (controller/node_controller.go). Here it is the partition's.
 * `nextCheckAt` is the simulator's own field.
 */
function monitoredDisk(
  simulation: Simulation,
  name: string,
  { path, title }: Readonly<Record<'path' | 'title', string>>,
  before: Tree,
): Tree {
  const now = simulation.clock.now();
  if (now < (numberAt(before, 'nextCheckAt') ?? 0)) return before;

  const file = `${path.replace(/\/$/, '')}/longhorn-disk.cfg`;
  const { machine } = simulation.view(name);

  // /var/mnt itself is read-only.
  const isWritable =
    !file.startsWith('/var/mnt/') ||
    volumeViews(machine).some(
      ({ phase, target = '' }) => phase === 'ready' && target.startsWith('/var/mnt/') && file.startsWith(`${target}/`),
    );
  const uuid = isWritable ? backingPartition(machine, file) : undefined;
  const notReady = (reason: string, why: string): Trouble => ({
    reason,
    message: `Disk ${title} is not ready: ${why}`,
  });
  if (uuid === undefined)
    return {
      ...before,
      diskPath: path,
      conditions: diskConditions(notReady('NoDiskInfo', 'failed to get disk config')),
    };

  simulation.act(name, (turn) => updateMachine(turn, { writtenFiles: writeFileOn(machineOf(turn), file) }));
  const diskUUID = textAt(before, 'diskUUID') ?? uuid;
  const changed = notReady('DiskFilesystemChanged', "record diskUUID doesn't match the one on the disk ");

  return {
    diskPath: path,
    diskUUID,
    nextCheckAt: now + MONITOR_MS,
    conditions: diskConditions(diskUUID === uuid ? undefined : changed),
  };
}

function diskConditions(trouble: Trouble | undefined): readonly Tree[] {
  return [condition('Ready', trouble), condition('Schedulable', trouble)];
}

function condition(type: string, trouble: Trouble | undefined): Tree {
  return { type, status: trouble === undefined ? 'True' : 'False', reason: '', message: '', ...trouble };
}

function notReadyReason(snapshot: ClusterSnapshot, node: KubernetesNode): Trouble | undefined {
  if (isUnderPressure(node, snapshot))
    return {
      reason: 'KubernetesNodePressure',
      message: `Kubernetes node ${node.name} has pressure: KubeletHasDiskPressure, kubelet has disk pressure`,
    };

  if (readinessOf(node, snapshot.now, snapshot.latencies.nodeMonitorGrace) === 'True') return undefined;

  return { reason: 'KubernetesNodeNotReady', message: `Kubernetes node ${node.name} not ready: NodeStatusUnknown` };
}

/** The disks of the Node's annotation. Without one, the mount points of volumes with "longhorn" in their name, or else the default folder. */
function disksOf({ world }: ClusterSnapshot, node: KubernetesNode): readonly string[] {
  const annotated = node.annotations['node.longhorn.io/default-disks-config'];
  if (annotated !== undefined) return [...annotated.matchAll(/"path":\s*"([^"]+)"/g)].map(([, path = '']) => path);

  const machine = world.machines[node.machine];
  const own = (machine === undefined ? [] : volumeViews(machine)).flatMap(({ id, target }) =>
    id.includes('longhorn') && target !== undefined ? [target] : [],
  );

  return own.length === 0 ? ['/var/lib/longhorn/'] : own;
}
