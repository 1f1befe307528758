/**
 * Longhorn's Node objects, if its manager is installed. When a Kubernetes node is under pressure, Longhorn marks the node and all its disks
 * as not Ready, no matter which disk is full (longhorn-manager controller/node_controller.go, setReadyConditionForKubeNode,
 * markAllDisksNotReadyWhenNodeNotReady).
 */
import { volumeViews } from '../machine/volume-views.ts';
import { readinessOf, type KubernetesNode } from './kubernetes.ts';
import { storedObjects } from './manifests.ts';
import { isUnderPressure, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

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
  const manager = storedObjects(snapshot, 'DaemonSet').find(({ metadata }) => metadata.name === 'longhorn-manager');
  if (manager === undefined) return undefined;
  const { namespace = 'default' } = manager.metadata;
  return Object.values(snapshot.cluster.kubernetes.nodes).map((node) => longhornNode(snapshot, node, namespace));
}

function longhornNode(snapshot: ClusterSnapshot, node: KubernetesNode, namespace: string): KubernetesObject {
  const notReady = notReadyReason(snapshot, node);
  const condition = (type: string, reason = '', message = ''): Readonly<Record<string, string>> => ({
    type,
    status: notReady === undefined ? 'True' : 'False',
    reason: notReady === undefined ? '' : reason,
    message: notReady === undefined ? '' : message,
  });
  const disks = disksOf(snapshot, node).map((path, index) => {
    const name = `default-disk-${index + 1}`;
    const waits = (what: string): string => `Waiting for disk ${name} (${path}) on node ${node.name} to be ${what}`;
    const conditions = [
      condition('Ready', 'NodeNotReady', waits('ready')),
      condition('Schedulable', 'NodeNotReady', waits('schedulable')),
    ];
    return [name, { diskPath: path, conditions }] as const;
  });
  return {
    apiVersion: 'longhorn.io/v1beta2',
    kind: 'Node',
    metadata: { name: node.name, namespace },
    spec: { disks: Object.fromEntries(disks.map(([name, { diskPath }]) => [name, { path: diskPath }])) },
    status: {
      conditions: [condition('Ready', notReady?.reason, notReady?.message)],
      diskStatus: Object.fromEntries(disks),
    },
  };
}

function notReadyReason(
  snapshot: ClusterSnapshot,
  node: KubernetesNode,
): { readonly reason: string; readonly message: string } | undefined {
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
