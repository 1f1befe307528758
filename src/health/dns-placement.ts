/** Reads where the cluster's DNS pods run, and judges whether they depend on a single node. */
import { schedulingNode } from '../kubernetes/drain/load.ts';
import { mayRunOn } from '../kubernetes/drain/placement.ts';
import { placedPod } from '../kubernetes/drain/pods.ts';
import type { KubernetesNode, ObjectServer } from '../kubernetes/port.ts';
import { PODS, isActive } from '../kubernetes/kinds/pods.ts';
import { listKind } from '../kubernetes/kinds/kind.ts';
import type { WorkloadObject } from '../kubernetes/kinds/workloads.ts';
import { selectorText } from '../kubernetes/label-selector.ts';

export interface DnsPod {
  readonly name: string;
  readonly uid: string;
  /** Absent while the pod is unscheduled. */
  readonly node?: string;
  readonly isReady: boolean;
}

export interface DnsPlacement {
  readonly namespace: string;
  /** Excludes pods that have ended or are terminating. */
  readonly pods: readonly DnsPod[];
  /** The Ready Nodes that could run such a pod, and have none. */
  readonly freeNodes: readonly string[];
}

/** Undefined unless one Deployment among `servers` is clearly the cluster's DNS. */
export async function readDnsPlacement(
  objects: ObjectServer,
  servers: readonly WorkloadObject[],
  nodes: readonly KubernetesNode[],
  signal: AbortSignal,
): Promise<DnsPlacement | undefined> {
  const [server, second] = servers.filter(
    ({ kind, metadata }) =>
      kind === 'Deployment' && (servers.length === 1 || metadata.labels['k8s-app'] === 'kube-dns'),
  );
  if (server === undefined || second !== undefined) return undefined;

  const { name: deployment, namespace = 'default' } = server.metadata;
  const labelSelector = selectorText(server.spec.selector.matchLabels);
  const listed = await listKind(objects, PODS, { signal }, { namespace, labelSelector });
  const live = listed
    .filter(isActive)
    .map(placedPod)
    .filter(({ controller }) => controller?.name === deployment);
  const pods = live.map(({ name, uid, node, isReady }) => ({ name, uid, node, isReady }));
  const free = nodes
    .map(schedulingNode)
    .filter((one) => one.isOpen && live.every((pod) => pod.node !== one.name && mayRunOn(pod, one)));

  return { namespace, pods, freeNodes: free.map(({ name }) => name) };
}

/**
 * The pod to delete if all of them share a node although another could run one. The scheduler puts its replacement elsewhere, and the other
 * pods, which are ready, answer meanwhile.
 */
export function podToMove({ pods, freeNodes }: DnsPlacement): DnsPod | undefined {
  const areTogether = pods.every(({ node, isReady }) => isReady && node === pods[0]?.node);
  return areTogether && freeNodes.length > 0 ? pods[1] : undefined;
}
