/** The groups in which the file wants nodes to be taken away, one group after the other, and when each may be. */
import type { Cluster, MaintenanceWindow, Wave } from '../../spec/model.ts';

type Limited = Pick<Cluster, 'limits'>;

/** Position of the node's group; nodes in none come last. */
export function waveOf({ limits: { waves = [] } }: Limited, node: string): number {
  const index = waves.findIndex(({ nodes }) => nodes.includes(node));
  return index < 0 ? waves.length : index;
}

export function windowsOf({ limits }: Limited, node: string): readonly MaintenanceWindow[] {
  const wave: Wave | undefined = limits.waves?.find(({ nodes }) => nodes.includes(node));
  return wave?.windows ?? limits.windows ?? [];
}
