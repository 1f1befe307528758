/** Names the Longhorn volumes and folders that lose data, for the findings of a plan. */
import { losingLastReplica } from '../../kubernetes/drain/longhorn.ts';
import type { ClusterLoad } from '../../kubernetes/drain/preview.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { IsWiped } from './plan-findings.ts';

/** The host folders of the pods in this namespace hold replicas, which have findings of their own. */
export const REPLICA_NAMESPACE = 'longhorn-system';

export const LAST_REPLICA = 'these Longhorn volumes lose their last complete replica';
export const AWAITED_REPLICAS = 'The run waits before this wipe until they have a replica on another disk.';
export const MORE_REPLICAS =
  "Give these volumes a replica on another node first, or back them up with Longhorn. Ichor does not check Longhorn's backups.";

/** Returns the volumes that lose all replicas which the earlier wipes, `gone`, have left. */
export function lastReplicas(
  { replicated = [] }: ClusterLoad,
  isLost: IsWiped,
  gone: readonly IsWiped[] = [],
): readonly string[] {
  return losingLastReplica(replicated, isLost, gone).map(({ name }) => name);
}

export function wipedReplicasFinding(node: string, places: readonly string[]): Finding {
  const message = `${node}: Longhorn keeps its replicas in ${places.join(', and in ')}, and they are wiped`;
  return { ...byRule('replicas-wiped'), message, node };
}

/** Returns one entry for each replica in that place, with the name of its volume. */
export function replicasIn(
  { replicated = [] }: ClusterLoad,
  isThere: IsWiped,
): readonly { readonly name: string; readonly isRunning: boolean | undefined }[] {
  return replicated.flatMap(({ name, replicas }) =>
    replicas.filter(isThere).map(({ isRunning }) => ({ name: `the Longhorn volume ${name}`, isRunning })),
  );
}
