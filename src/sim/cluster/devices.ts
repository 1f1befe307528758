/** Extended node resources such as GPUs, and node metrics. Each exists only if its plugin or metrics-server is installed. */
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { readinessOf, type KubernetesNode } from './kubernetes.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { hasNvidiaRuntime } from '../../catalog/nvidia.ts';

/** Device plugins: the image of the plugin or its operator, the resource it offers, and the name prefix of the driver extension it needs. */
const PLUGINS = [
  { image: 'rocm/k8s-device-plugin', resource: 'amd.com/gpu', extension: 'amdgpu' },
  { image: 'nvidia-device-plugin', resource: 'nvidia.com/gpu', extension: 'nvidia-container-toolkit' },
  { image: 'gpu-operator', resource: 'nvidia.com/gpu', extension: 'nvidia-container-toolkit' },
] as const;

export function extendedResourcesOf(snapshot: ClusterSnapshot, node: KubernetesNode): Readonly<Record<string, string>> {
  const images = ['DaemonSet', 'Deployment']
    .flatMap((kind) => objectsOfKind(snapshot, kind))
    .map((set) => textAt(listAt(set, 'spec', 'template', 'spec', 'containers')[0], 'image') ?? '');
  return Object.fromEntries(
    PLUGINS.flatMap(({ image, resource, extension }) =>
      Object.keys(node.labels).some((label) => label.startsWith(`extensions.talos.dev/${extension}`)) &&
      images.some((used) => used.includes(image)) &&
      (resource !== 'nvidia.com/gpu' || hasContainerToolkit(snapshot, node))
        ? [[resource, '1'] as const]
        : [],
    ),
  );
}

/** From Talos 1.15 on, only the operator can bring the toolkit, through NRI and into a writable directory. */
function hasContainerToolkit(snapshot: ClusterSnapshot, node: KubernetesNode): boolean {
  if (hasNvidiaRuntime(node.talos)) return true;

  return objectsOfKind(snapshot, 'ClusterPolicy').some((policy) => {
    const toolkit = treeAt(policy, 'spec', 'toolkit');
    const cdi = treeAt(policy, 'spec', 'cdi');
    const isInstalled = toolkit['enabled'] !== false && textAt(toolkit, 'installDir')?.startsWith('/usr/') === false;

    return isInstalled && cdi['enabled'] !== false && cdi['nriPluginEnabled'] === true;
  });
}

/** The labels set by the node-feature-discovery that comes with NVIDIA's operator. */
export function discoveredLabels(snapshot: ClusterSnapshot, node: KubernetesNode): Readonly<Record<string, string>> {
  const hasGpuOperator = objectsOfKind(snapshot, 'Deployment').some(
    (object) => textAt(object, 'metadata', 'name') === 'gpu-operator',
  );
  return hasGpuOperator && 'nvidia.com/gpu' in extendedResourcesOf(snapshot, node)
    ? { 'feature.node.kubernetes.io/pci-10de.present': 'true' }
    : {};
}

/** Whether the node offers the devices that the pod needs. Any resource whose name contains a slash counts as a device. */
export function hasDevicesFor(snapshot: ClusterSnapshot, pod: Tree, node: KubernetesNode): boolean {
  const offered = extendedResourcesOf(snapshot, node);
  const wanted = listAt(pod, 'spec', 'containers').flatMap((container) =>
    Object.keys(treeAt(container, 'resources', 'limits')),
  );
  return wanted.filter((name) => name.includes('/')).every((name) => name in offered);
}

/** Lists the metrics of Ready nodes. Returns undefined without metrics-server, since nothing then serves the metrics API. */
export function nodeMetrics(snapshot: ClusterSnapshot): readonly KubernetesObject[] | undefined {
  if (!objectsOfKind(snapshot, 'Deployment').some((object) => textAt(object, 'metadata', 'name') === 'metrics-server'))
    return undefined;
  return Object.values(snapshot.cluster.kubernetes.nodes)
    .filter((node) => readinessOf(node, snapshot.now, snapshot.latencies.nodeMonitorGrace) === 'True')
    .map(({ name }) => ({ metadata: { name }, usage: { cpu: '100m', memory: '1Gi' } }));
}

function objectsOfKind({ cluster }: ClusterSnapshot, kind: string): readonly Tree[] {
  return Object.values(cluster.kubernetes.written).filter((object) => textAt(object, 'kind') === kind);
}
