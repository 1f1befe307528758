/**
 * Disruption budgets that their operator lifts after a cordon. The operators are not simulated, so the budgets are recognised by their
 * selector.
 */
import { listAt, textAt, textMapAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

/**
 * Whether the operator has lifted the budget.
 * In `pods`, `guarded` lists the budget's pods, `ready` all ready pods, and `all` every pod, including terminating ones.
 */
export function isBudgetLifted(
  snapshot: ClusterSnapshot,
  budget: KubernetesObject,
  pods: Readonly<Record<'guarded' | 'ready' | 'all', readonly KubernetesObject[]>>,
): boolean {
  const selector = textMapAt(budget, 'spec', 'selector', 'matchLabels');
  const node = nodeOf(pods.guarded[0]);
  const isCordoned = (name: string): boolean => snapshot.cluster.kubernetes.nodes[name]?.unschedulable === true;
  if (!isCordoned(node)) return false;
  if (selector['longhorn.io/component'] === 'instance-manager')
    return !pods.all.some((pod) => nodeOf(pod) === node && hasClaim(pod)) && !hasLastReplica(snapshot, node);

  return (
    selector['cnpg.io/instanceRole'] === 'primary' &&
    pods.ready.some(
      (pod) =>
        pod.metadata.namespace === budget.metadata.namespace &&
        pod.metadata.labels?.['cnpg.io/cluster'] === selector['cnpg.io/cluster'] &&
        !isCordoned(nodeOf(pod)),
    )
  );
}

function nodeOf(pod: KubernetesObject | undefined): string {
  return textAt(pod, 'spec', 'nodeName') ?? '';
}

function hasClaim(pod: KubernetesObject): boolean {
  return listAt(pod, 'spec', 'volumes').some(
    (volume) => textAt(volume, 'persistentVolumeClaim', 'claimName') !== undefined,
  );
}

function hasLastReplica(snapshot: ClusterSnapshot, node: string): boolean {
  const healthy = storedObjects(snapshot, 'Replica')
    .filter((replica) => textAt(replica, 'spec', 'healthyAt') && !textAt(replica, 'spec', 'failedAt'))
    .map((replica) => ({ volume: textAt(replica, 'spec', 'volumeName'), at: textAt(replica, 'spec', 'nodeID') }));
  return healthy.some(({ volume }) => healthy.every((other) => other.volume !== volume || other.at === node));
}
