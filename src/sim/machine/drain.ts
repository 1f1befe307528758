/** Simulates Talos' `cordonAndDrainNode` task. */
import { isApiUp, updateNode } from '../cluster/kubernetes.ts';
import { patchNodeKeys } from '../cluster/node-keys.ts';
import { nodeNameOf } from './status.ts';
import { clusterOf, machineOf, updateCluster, type Turn } from './turn.ts';

/** Marks a cordon as Talos' own, which it removes at the next boot. */
export const CORDONED_BY_TALOS = 'talos.dev/cordoned';

/** How long Talos waits for its cordon to appear. */
const CORDON_MS = 60_000;

export interface Drain {
  readonly isCordoned: boolean;
  readonly takesMs: number;
}

/** Cordons the Node if an API server is up. Returns undefined if the kubelet never joined, so there is nothing to drain. */
export function cordonForDrain(turn: Turn): Drain | undefined {
  const cluster = clusterOf(turn);
  const name = nodeNameOf(turn);
  const node = cluster?.kubernetes.nodes[name];
  if (cluster === undefined || machineOf(turn).installation?.kubeletJoinedAt === undefined) return undefined;
  if (node?.unschedulable === true) return { isCordoned: true, takesMs: turn.latencies.drain };
  if (node === undefined || !isApiUp(cluster.kubernetes, cluster.etcd))
    return { isCordoned: false, takesMs: CORDON_MS };

  const patch = { annotations: { [CORDONED_BY_TALOS]: 'true' }, unschedulable: true };
  const kubernetes = updateNode(cluster.kubernetes, name, patchNodeKeys(node, patch, 'machined', turn.now));
  updateCluster(turn, { ...cluster, kubernetes });
  return { isCordoned: true, takesMs: turn.latencies.drain };
}
