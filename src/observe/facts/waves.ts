/** Waves are the groups of nodes that are disrupted one after another, each within its maintenance windows. */
import type { Cluster, MaintenanceWindow, Wave } from '../../spec/model.ts';

type ClusterWithLimits = Pick<Cluster, 'limits'>;

/** Returns the index of the node's wave. Nodes without a wave come last. */
export function waveOf({ limits: { waves = [] } }: ClusterWithLimits, node: string): number {
  const index = waves.findIndex(({ nodes }) => nodes.includes(node));
  return index < 0 ? waves.length : index;
}

export function windowsOf({ limits }: ClusterWithLimits, node: string): readonly MaintenanceWindow[] {
  const wave: Wave | undefined = limits.waves?.find(({ nodes }) => nodes.includes(node));
  return wave?.windows ?? limits.windows ?? [];
}
