/** Finds the volumes that are nearly full, for the screen of `ichor status`. */
import { EVICTION_THRESHOLD_PERCENT } from '../../catalog/image-space.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Mount } from '../../talos-api/port-node.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';

export interface FullVolume {
  readonly node: string;
  /** `EPHEMERAL`, `u-data` */
  readonly volume: string;
  readonly percent: number;
}

/** Uses the threshold of the doctor's rule `disk-full`. A node that does not answer is skipped, since the checks report it. */
export async function findFullVolumes(
  nodes: readonly NodeObservation[],
  readMounts: (node: string) => Promise<readonly Mount[] | undefined>,
): Promise<readonly FullVolume[]> {
  const found = nodes.map(async ({ node, reached, facts }) => {
    // A container's directories only show the disk of its host.
    const volumes = (valueOf(facts.volumes) ?? []).filter(({ type }) => type !== 'directory');
    if (reached.kind !== 'secure' || volumes.length === 0) return [];

    const mounts = (await readMounts(node).catch(() => undefined)) ?? [];
    return volumes.flatMap(({ id, mountedAt }) => {
      const mount = mounts.find(({ mountedOn }) => mountedOn === mountedAt);
      if (mount === undefined || (id !== 'EPHEMERAL' && !isVolumeOf(id, 'user', 'existing'))) return [];
      const percent = (100 * (mount.sizeBytes - mount.availableBytes)) / mount.sizeBytes;
      return percent > Number(EVICTION_THRESHOLD_PERCENT) ? { node, volume: id, percent: Math.floor(percent) } : [];
    });
  });
  return (await Promise.all(found)).flat();
}
