/** Finds the gaps between a disk's partitions. A Talos volume must be contiguous, so total free space says little. */
import type { DiscoveredVolume } from '../../talos-api/resources/volumes.ts';

export interface PartitionTable {
  readonly partitions: readonly DiscoveredVolume[];
  /** Keyed by device path. */
  readonly diskSizes: ReadonlyMap<string, number>;
}

/** The space reserved at each end of a disk for the partition table, its backup, and alignment. */
const EDGE_BYTES = 2 ** 20;

/** The free bytes directly after a partition. Undefined if the node reports no partition offsets (before Talos 1.12). */
export function freeBytesAfter(location: string, table: PartitionTable): number | undefined {
  const own = table.partitions.find(({ devPath }) => devPath === location);
  const pieces = own === undefined || own.parentDevPath === '' ? undefined : freeGaps(own.parentDevPath, table);
  if (own?.offsetBytes === undefined || pieces === undefined) return undefined;
  const end = own.offsetBytes + own.sizeBytes;
  return pieces.find(({ from }) => from === end)?.bytes ?? 0;
}

/** The largest gap on a disk, treating the partition `without` as deleted. Undefined if the node reports no partition offsets. */
export function largestGapBytes(disk: string, table: PartitionTable, without?: string): number | undefined {
  const pieces = freeGaps(disk, table, without);
  return pieces === undefined ? undefined : Math.max(0, ...pieces.map(({ bytes }) => bytes));
}

interface Gap {
  readonly from: number;
  readonly bytes: number;
}

function freeGaps(
  disk: string,
  { partitions, diskSizes }: PartitionTable,
  without?: string,
): readonly Gap[] | undefined {
  const size = diskSizes.get(disk);
  const taken = partitions.filter(({ parentDevPath }) => parentDevPath === disk);
  // Talos sometimes reports the offset 0, where no partition can begin.
  if (!size || taken.some(({ offsetBytes }) => !offsetBytes)) return undefined;
  const pieces: Gap[] = [];
  let at = EDGE_BYTES;
  for (const { offsetBytes: from = 0, sizeBytes } of taken
    .filter(({ devPath }) => devPath !== without)
    .toSorted((left, right) => (left.offsetBytes ?? 0) - (right.offsetBytes ?? 0))) {
    if (from > at) pieces.push({ from: at, bytes: from - at });
    at = Math.max(at, from + sizeBytes);
  }
  const end = size - EDGE_BYTES;
  return end > at ? [...pieces, { from: at, bytes: end - at }] : pieces;
}
