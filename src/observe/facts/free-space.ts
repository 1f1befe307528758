/** Finds the gaps between a disk's partitions. A Talos volume must be contiguous, so total free space says little. */
import type { DiscoveredVolume } from '../../talos-api/resources/volumes.ts';
import type { PartitionExtent } from './observation.ts';

export interface PartitionTable {
  readonly partitions: readonly DiscoveredVolume[];
  /** Keyed by device path. */
  readonly diskSizes: ReadonlyMap<string, number>;
}

/** The space reserved at each end of a disk for the partition table, its backup, and alignment. */
const EDGE_BYTES = 2 ** 20;

/**
 * Returns the free bytes into which Talos can grow a partition. The result is undefined if the node reports no partition offsets (before
 * Talos 1.12). Talos finds none after an empty entry of the table, which a deleted partition leaves unless it was the last (go-blockdevice
 * `AvailablePartitionGrowth`).
 */
export function freeBytesAfter(location: string, table: PartitionTable): number | undefined {
  const own = table.partitions.find(({ devPath }) => devPath === location);
  const pieces = own === undefined || own.parentDevPath === '' ? undefined : freeGaps(own.parentDevPath, table);
  if (own?.offsetBytes === undefined || pieces === undefined) return undefined;

  const end = own.offsetBytes + own.sizeBytes;
  const later = table.partitions.filter(
    ({ parentDevPath, offsetBytes = 0 }) => parentDevPath === own.parentDevPath && offsetBytes >= end,
  );
  if (later.length > 0 && later.every(({ partitionIndex }) => partitionIndex > own.partitionIndex + 1)) return 0;

  return pieces.find(({ from }) => from === end)?.bytes ?? 0;
}

/**
 * Returns the largest gap on a disk, treating the partition `without` as deleted. The result is undefined if the node reports no partition
 * offsets.
 */
export function largestGapBytes(disk: string, table: PartitionTable, without?: string): number | undefined {
  const pieces = freeGaps(disk, table, without);
  return pieces === undefined ? undefined : Math.max(0, ...pieces.map(({ bytes }) => bytes));
}

export interface Gap {
  readonly from: number;
  readonly bytes: number;
}

/** Returns undefined if the node reports no partition offsets. */
export function extentsOn(
  disk: string,
  partitions: readonly DiscoveredVolume[],
): readonly PartitionExtent[] | undefined {
  const extents = partitions
    .filter(({ parentDevPath }) => parentDevPath === disk)
    .map(({ devPath, offsetBytes = 0, sizeBytes }) => ({ devPath, offsetBytes, sizeBytes }));
  // Talos sometimes reports the offset 0, where no partition can begin.
  return extents.some(({ offsetBytes }) => offsetBytes === 0) ? undefined : extents;
}

function freeGaps(
  disk: string,
  { partitions, diskSizes }: PartitionTable,
  without?: string,
): readonly Gap[] | undefined {
  const size = diskSizes.get(disk);
  const taken = extentsOn(disk, partitions)?.filter(({ devPath }) => devPath !== without);
  return !size || taken === undefined ? undefined : gapsBetween(taken, size);
}

export function gapsBetween(taken: readonly PartitionExtent[], diskBytes: number): readonly Gap[] {
  const pieces: Gap[] = [];
  let at = EDGE_BYTES;

  for (const { offsetBytes: from, sizeBytes } of taken.toSorted(
    (left, right) => left.offsetBytes - right.offsetBytes,
  )) {
    if (from > at) pieces.push({ from: at, bytes: from - at });
    at = Math.max(at, from + sizeBytes);
  }

  const end = diskBytes - EDGE_BYTES;
  return end > at ? [...pieces, { from: at, bytes: end - at }] : pieces;
}
