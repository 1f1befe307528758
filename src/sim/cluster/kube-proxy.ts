/** kube-proxy reads its Node's addresses once, and serves NodePorts only there (kubernetes pkg/proxy/node.go). */
import { textAt } from '../machine/tree.ts';
import { clusterOf, updateCluster, type Turn } from '../machine/turn.ts';
import { updateNode, type KubernetesNode } from './kubernetes.ts';
import type { KubernetesObject } from './objects.ts';

/** In a new boot it starts before the kubelet's first report, which is the worse outcome of a real race. */
export function proxyAddressesIn(bootId: string, before: KubernetesNode): readonly string[] {
  return (bootId === before.bootId ? before.proxyAddresses : undefined) ?? before.addresses;
}

/** Does nothing unless the deleted pod is kube-proxy's. */
export function restartKubeProxy(turn: Turn, pod: KubernetesObject): void {
  const cluster = clusterOf(turn);
  const node = cluster?.kubernetes.nodes[textAt(pod, 'spec', 'nodeName') ?? ''];
  if (cluster === undefined || node === undefined || pod.metadata.labels?.['k8s-app'] !== 'kube-proxy') return;
  const kubernetes = updateNode(cluster.kubernetes, node.name, { proxyAddresses: node.addresses });
  updateCluster(turn, { ...cluster, kubernetes });
}
