/** How a client pod of `ichor doctor --probe` ends. The simulator has no packets, so only a missing proxy or DNS server fails a test. */
import { textAt, type Tree } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterMoment, KubernetesObject } from './objects.ts';

/** Empty for another pod, and for a probe that passes. */
export function probeStatus(moment: ClusterMoment, { metadata }: KubernetesObject): Tree {
  if (metadata.labels?.['ichor.dev/probe'] === undefined) return {};
  const hasProxy = storedObjects(moment, 'DaemonSet').some((set) => /^(kube-proxy|cilium)$/.test(set.metadata.name));
  const hasDns = storedObjects(moment, 'Pod').some(
    (pod) => textAt(pod, 'metadata', 'labels', 'k8s-app') === 'kube-dns',
  );
  const message = `${hasProxy ? '' : 'failed service\n'}${hasDns ? '' : 'failed dns\n'}`;
  return message === ''
    ? {}
    : { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, message } } }] };
}
