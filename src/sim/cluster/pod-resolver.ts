/** A DNS pod keeps the name server that it started with. If that is the host's resolver, it answers only while the node forwards to it. */
import { forwardsDnsToHost } from '../machine/remembered.ts';
import { textAt, treeAt, type Tree } from '../machine/tree.ts';
import type { KubernetesNode } from './kubernetes.ts';
import type { ClusterSnapshot } from './objects.ts';

/** A simulator-only annotation: the boot in which the pod got the host's resolver. */
const ASKS_HOST = 'simulated/asks-host-since';

export function withResolver({ world }: ClusterSnapshot, node: KubernetesNode, pod: Tree): Tree {
  const run = world.machines[node.machine]?.run;
  const isDnsServer = textAt(pod, 'metadata', 'labels', 'k8s-app') === 'kube-dns';
  if (!isDnsServer || run?.config === undefined || !forwardsDnsToHost(run.config.facts)) return pod;
  const annotations = { ...treeAt(pod, 'metadata', 'annotations'), [ASKS_HOST]: run.bootId };
  return { ...pod, metadata: { ...treeAt(pod, 'metadata'), annotations } };
}

export function hasLostResolver({ world, cluster }: ClusterSnapshot, pod: Tree): boolean {
  const node = cluster.kubernetes.nodes[textAt(pod, 'spec', 'nodeName') ?? ''];
  const run = node && world.machines[node.machine]?.run;
  if (run?.config === undefined || textAt(pod, 'metadata', 'deletionTimestamp') !== undefined) return false;
  return textAt(pod, 'metadata', 'annotations', ASKS_HOST) === run.bootId && !forwardsDnsToHost(run.config.facts);
}
