/**
 * The result of a client pod of `ichor doctor --probe`. Packets are not simulated, so a probe fails only if the proxy or DNS server is
 * missing.
 */
import { textAt, type Tree } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

/** Returns an empty status if the pod is not a probe or the probe passes. */
export function probeStatus(snapshot: ClusterSnapshot, { metadata }: KubernetesObject): Tree {
  if (metadata.labels?.['ichor.dev/probe'] === undefined) return {};
  const hasProxy = storedObjects(snapshot, 'DaemonSet').some((set) => /^(kube-proxy|cilium)$/.test(set.metadata.name));
  const hasDns = storedObjects(snapshot, 'Pod').some(
    (pod) => textAt(pod, 'metadata', 'labels', 'k8s-app') === 'kube-dns',
  );
  const message = `${hasProxy ? '' : 'failed service\n'}${hasDns ? '' : 'failed dns\n'}`;
  return message === ''
    ? {}
    : { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, message } } }] };
}
