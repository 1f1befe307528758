/**
 * Simulates kube-vip from its DaemonSet. One control plane holds the shared address, elected by a Lease that each pod requests from its local
 * API server (kube-vip pkg/election, pkg/cluster). Talos does not know that the address is shared.
 */
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { hasJob, runOf, startJob, updateCluster, clusterOf, type Turn } from '../machine/turn.ts';
import { hasQuorum } from './etcd.ts';
import type { KubernetesCluster } from './kubernetes.ts';

/** The shared address, and the holder of kube-vip's Lease. */
export interface SharedAddress {
  readonly ip: string;
  readonly owner?: string;
  /** No other machine can claim the address before this time. */
  readonly freeAt: number;
  /** The machine whose kube-vip pod is restarting. */
  readonly isAwayFrom?: string;
}

const LEASE_MS = 15_000;
const RETRY_MS = 2_000;
const START_MS = 5_000;

/** The control plane address that a kube-vip DaemonSet announces by ARP, if any. */
function announcedAddress({ written }: KubernetesCluster): string | undefined {
  for (const [key, object] of Object.entries(written)) {
    if (!key.startsWith('apps/v1 daemonsets ')) continue;
    for (const container of listAt(treeAt(object, 'spec', 'template', 'spec'), 'containers')) {
      const address = envValue(container, 'address');
      if (envValue(container, 'vip_arp') === 'true' && envValue(container, 'cp_enable') === 'true') return address;
    }
  }
  return undefined;
}

function envValue(container: unknown, name: string): string | undefined {
  return textAt(
    listAt(container, 'env').find((entry) => textAt(entry, 'name') === name),
    'value',
  );
}

export function sharedAddressOf({ shared }: KubernetesCluster, machine: string): string | undefined {
  return shared?.owner === machine ? shared.ip : undefined;
}

/** Releases the machine's shared address: at once after an orderly stop, otherwise when the Lease expires. */
export function releaseSharedAddress(kubernetes: KubernetesCluster, machine: string, now: number, isOrderly: boolean) {
  const { shared } = kubernetes;
  if (shared === undefined || shared.owner !== machine) return kubernetes;
  return { ...kubernetes, shared: { ip: shared.ip, freeAt: isOrderly ? now : now + LEASE_MS } };
}

export function reconcileKubeVip(turn: Turn): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;

  const { kubernetes } = cluster;
  const ip = announcedAddress(kubernetes);
  const { shared } = kubernetes;
  const put = (next: SharedAddress | undefined): void => {
    const { shared: _, ...others } = kubernetes;
    updateCluster(turn, { ...cluster, kubernetes: next === undefined ? others : { ...others, shared: next } });
  };
  if (ip === undefined || (shared !== undefined && shared.ip !== ip)) {
    if (shared !== undefined) put(undefined);
    return;
  }

  const isServed = runOf(turn).staticPods['kube-apiserver'] === 'running' && hasQuorum(cluster.etcd);
  if (shared?.owner === turn.name && !isServed) return put({ ip, freeAt: turn.now + LEASE_MS });
  if (shared?.owner !== undefined || !isServed || hasJob(turn, 'kube-vip')) return;

  const startMs = shared === undefined || shared.isAwayFrom === turn.name ? START_MS : RETRY_MS;
  startJob(turn, 'kube-vip', Math.max(startMs, (shared?.freeAt ?? 0) - turn.now));
}

export function claimSharedAddress(turn: Turn): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;

  const { kubernetes, etcd } = cluster;
  const ip = announcedAddress(kubernetes);
  const isServed = runOf(turn).staticPods['kube-apiserver'] === 'running' && hasQuorum(etcd);
  const { owner, freeAt = 0 } = kubernetes.shared ?? {};
  if (ip === undefined || !isServed || owner !== undefined || freeAt > turn.now) return;

  updateCluster(turn, { ...cluster, kubernetes: { ...kubernetes, shared: { ip, owner: turn.name, freeAt: 0 } } });
}

/** A deleted kube-vip pod releases the Lease, and its DaemonSet creates a new pod. */
export function restartKubeVip(turn: Turn, pod: Tree): void {
  const cluster = clusterOf(turn);
  const { shared, nodes } = cluster?.kubernetes ?? {};
  const machine = nodes?.[textAt(pod, 'spec', 'nodeName') ?? '']?.machine;
  const isOwn = listAt(treeAt(pod, 'spec'), 'containers').some((one) =>
    (textAt(one, 'image') ?? '').includes('kube-vip'),
  );
  if (cluster === undefined || shared === undefined || !isOwn || shared.owner !== machine) return;

  const next = { ip: shared.ip, freeAt: turn.now, ...(machine === undefined ? {} : { isAwayFrom: machine }) };
  updateCluster(turn, { ...cluster, kubernetes: { ...cluster.kubernetes, shared: next } });
}
