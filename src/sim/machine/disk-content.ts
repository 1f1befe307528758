/**
 * The content of a simulated disk, as numbers: a partition table with real offsets and sizes, or the data of another system. Pure;
 * `volumes.ts`, `install.ts` and `foreign-disk.ts` create the content.
 */

/** Offsets and sizes are in bytes, which stay far below 2^53. */
export interface Partition {
  /** The partition number, starting at 1. */
  readonly index: number;
  /** The GPT partition name, such as `EPHEMERAL` or `u-data`. */
  readonly label: string;
  readonly offset: number;
  readonly size: number;
  /** The content that Talos' blkid recognises: `xfs`, `vfat`, `talosmeta`, `luks`; empty when it is blank or not known to Talos. */
  readonly content: string;
  readonly filesystemLabel?: string;
  readonly filesystemUuid?: string;
  /** Digests of the keys in the partition's LUKS header. If absent, any key opens the partition. */
  readonly keys?: readonly string[];
  /** GPT type GUID. */
  readonly type: string;
  /** Changes if the partition is deleted and recreated, even at the same offset. */
  readonly uuid: string;
}

export interface DiskContent {
  /** The UUID of a whole-disk volume's file system. */
  readonly uuid?: string;
  /** The whole disk's format according to blkid: `gpt`, `lvm2-pv`, `bluestore`. Empty for a blank disk. */
  readonly format: string;
  /** The label of a file system on the whole disk. */
  readonly label?: string;
  readonly partitions: readonly Partition[];
  /** Number of partitions in an MBR: the kernel knows them, but Talos does not and treats the disk as blank. */
  readonly mbrPartitions?: number;
  readonly hasLogicalVolume?: true;
}

export const BLANK: DiskContent = { format: '', partitions: [] };

export const MIB = 2 ** 20;
/** The space before the first partition: the GPT plus alignment padding. */
const GPT_HEAD_BYTES = MIB;
/** The backup GPT at the end of the disk: 33 sectors. */
const BACKUP_GPT_BYTES = 33 * 512;

export const LINUX_FILESYSTEM = '0fc63daf-8483-4772-8e79-3d69d8477de4';
export const EFI_SYSTEM = 'c12a7328-f81f-11d2-ba4b-00a0c93ec93b';

export interface Range {
  readonly offset: number;
  readonly size: number;
}

/** Free ranges in whole mebibytes, ordered by offset. */
function freeRanges(diskSizeBytes: number, content: DiskContent): readonly Range[] {
  const end = alignDown(diskSizeBytes - BACKUP_GPT_BYTES);
  const ranges: Range[] = [];
  let at = GPT_HEAD_BYTES;

  for (const partition of content.partitions.toSorted((left, right) => left.offset - right.offset)) {
    if (partition.offset > at) ranges.push({ offset: at, size: alignDown(partition.offset) - at });
    at = Math.max(at, alignUp(partition.offset + partition.size));
  }

  if (end > at) ranges.push({ offset: at, size: end - at });
  return ranges.filter((range) => range.size > 0);
}

/** The largest free range, where Talos puts a new partition (go-blockdevice `LargestContiguousAllocatable`). */
export function largestFree(diskSizeBytes: number, content: DiskContent): Range | undefined {
  return freeRanges(diskSizeBytes, content).toSorted((left, right) => right.size - left.size)[0];
}

/** How many bytes a partition can grow in place. go-blockdevice (`AvailablePartitionGrowth`) misses a range after an empty entry of the table. */
export function freeBytesAfter(diskSizeBytes: number, content: DiskContent, partition: Partition): number {
  const later = content.partitions.filter(({ offset }) => offset > partition.offset);
  if (later.length > 0 && !later.some(({ index }) => index === partition.index + 1)) return 0;
  const end = alignUp(partition.offset + partition.size);
  const range = freeRanges(diskSizeBytes, content).find((candidate) => candidate.offset === end);
  return range === undefined ? 0 : range.offset + range.size - (partition.offset + partition.size);
}

export type NewPartition = Omit<Partition, 'index' | 'offset'>;

/** Puts a partition at the start of the largest free range; undefined when it does not fit. */
export function allocate(diskSizeBytes: number, content: DiskContent, wanted: NewPartition): DiskContent | undefined {
  const range = largestFree(diskSizeBytes, content);
  if (range === undefined || range.size < wanted.size) return undefined;
  const used = new Set(content.partitions.map(({ index }) => index));
  let index = 1;
  while (used.has(index)) index += 1;
  return { format: 'gpt', partitions: [...content.partitions, { ...wanted, index, offset: range.offset }] };
}

export function replacePartition(content: DiskContent, partition: Partition): DiskContent {
  return {
    ...content,
    partitions: content.partitions.map((other) => (other.index === partition.index ? partition : other)),
  };
}

export function withoutPartition(content: DiskContent, index: number): DiskContent {
  return { ...content, partitions: content.partitions.filter((partition) => partition.index !== index) };
}

/** Kernel name of a partition: `sda1`, `nvme0n1p1`. */
export function partitionName(disk: string, index: number): string {
  return /\d$/.test(disk) ? `${disk}p${index}` : `${disk}${index}`;
}

function alignUp(bytes: number): number {
  return Math.ceil(bytes / MIB) * MIB;
}

function alignDown(bytes: number): number {
  return Math.floor(bytes / MIB) * MIB;
}
