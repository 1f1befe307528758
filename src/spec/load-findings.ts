/** Keeps the findings with which a cluster file was loaded, for the plans that are made from it. */
import type { Finding } from './finding.ts';
import type { Cluster } from './model.ts';

const findingsByCluster = new WeakMap<Cluster, readonly Finding[]>();

export function rememberLoadFindings(cluster: Cluster, findings: readonly Finding[]): void {
  findingsByCluster.set(cluster, findings);
}

export function loadFindingsOf(cluster: Cluster): readonly Finding[] {
  return findingsByCluster.get(cluster) ?? [];
}
