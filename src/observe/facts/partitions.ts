/** Reads the disks and partitions that Talos has discovered, with their offsets. */
import { isTalosError } from '../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { discoveredVolumeKind, type DiscoveredVolume } from '../../talos-api/resources/volumes.ts';

/** sysfs counts in these, whatever the disk's sectors are. */
const SYSFS_SECTOR_BYTES = 512;

/** Talos may report the offset 0 for a partition that it has made in this boot. The kernel knows better, unless the role may read no files. */
export async function readPartitions(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly DiscoveredVolume[]> {
  const withOffset = async (partition: DiscoveredVolume): Promise<DiscoveredVolume> => {
    if (partition.offsetBytes !== 0 || partition.parentDevPath === '') return partition;
    try {
      const start = Buffer.from(await session.readFile(`/sys/class/block/${partition.name}/start`, options)).toString();
      return /^\d+\s*$/.test(start) ? { ...partition, offsetBytes: Number(start) * SYSFS_SECTOR_BYTES } : partition;
    } catch (reason) {
      if (isTalosError(reason)) return partition;
      throw reason;
    }
  };
  return Promise.all((await readAll(session, discoveredVolumeKind, options)).map(withOffset));
}
