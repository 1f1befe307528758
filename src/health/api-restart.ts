/** Recognises the minutes after a change has replaced an API server, in which its clients reconnect and elect their leaders again. */
import type { KubernetesSession } from '../kubernetes/port.ts';
import type { NodeEvidence } from './evidence.ts';
import { crashesOf, isUp } from './search.ts';
import { listKind } from '../kubernetes/kinds/kind.ts';
import { LEASES } from '../kubernetes/kinds/cluster.ts';

/** On a single node, the controllers were seen to stay away for over two minutes. */
export const RECOVERY_MS: number = 3 * 60_000;
/** An API server that starts this long after the last change was not replaced by it, and may be in a crash loop. */
const CHANGE_MS = 5 * 60_000;
/** The duration of the controllers' Leases. */
const LEASE_MS = 15_000;

/** How long ago the node's API server has restarted. Undefined unless that is recent, and no part of a boot. */
export function sinceApiRestart(node: NodeEvidence, at: number): number | undefined {
  const { 'kube-apiserver': started, ...others } = node.facts.starts ?? {};
  const { changedAt = 0 } = node.config ?? {};
  if (!isUp(node) || started === undefined || crashesOf(node, /^kube-apiserver/).length > 0) return undefined;

  const ms = Math.max(0, (node.now ?? at) - started);
  const isReplaced =
    changedAt > (others['etcd'] ?? Math.min(...Object.values(others))) && started - changedAt < CHANGE_MS;
  return isReplaced && ms < RECOVERY_MS ? ms : undefined;
}

/** A controller's pod is Ready whether or not it works, so only its Lease tells. */
export async function readLeaderless(
  { objects }: KubernetesSession,
  at: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  return (await listKind(objects, LEASES, { signal }, { namespace: 'kube-system' }))
    .filter(({ metadata }) => /^kube-(scheduler|controller-manager)$/.test(metadata.name))
    .filter(({ spec: { renewTime } }) => renewTime > 0 && at - renewTime > LEASE_MS)
    .map(({ metadata }) => metadata.name);
}
