/**
 * A node's free space as it will be after the steps planned so far. It is checked in advance, since Talos checks only after the old data is
 * deleted. Where the node does not report its gaps, all space outside its volumes counts as free.
 */
import { gigabytes } from '../../base/byte-size.ts';
import { VOLUME_DEFAULT_MIN_BYTES } from '../../catalog/disks.ts';
import { gapsBetween, type Gap } from '../../observe/facts/free-space.ts';
import {
  valueOf,
  type NodeObservation,
  type ObservedDisk,
  type ObservedVolume,
} from '../../observe/facts/observation.ts';
import { storedType } from '../../observe/facts/volumes.ts';
import { formerTypeOf, type VolumeNeed } from './volume-needs.ts';

export class DiskSpace {
  readonly #observed: NodeObservation;
  #disks: Map<string, ObservedDisk>;
  #volumes: readonly ObservedVolume[];

  constructor(observed: NodeObservation) {
    const { facts } = observed;
    this.#observed = observed;
    this.#volumes = valueOf(facts.volumes) ?? [];
    this.#disks = new Map(valueOf(facts.disks)?.map((disk) => [disk.devPath, disk]));
  }

  /** For trying a layout without reserving it. */
  copy(): DiskSpace {
    const copy = new DiskSpace(this.#observed);
    copy.#disks = new Map(this.#disks);
    copy.#volumes = this.#volumes;

    return copy;
  }

  knowsPartitions(disk: string): boolean {
    return this.#disks.get(disk)?.partitions !== undefined;
  }

  /** The volume's present partition counts as free. */
  whyNoRoom(need: VolumeNeed): string | undefined {
    const { volume, present } = need;
    if (volume.type === 'disk') return this.#whyNotWhole(need);

    const disk = this.#targetOf(need);
    if (disk === undefined) return undefined;

    const others = this.#volumes.filter((one) => one.disk === disk.devPath && one.id !== volume.id);
    const owner = others.find((one) => storedType(one) === 'disk');
    if (owner !== undefined) return `${owner.id} takes all of ${disk.devPath}`;

    const isInPlace = disk.devPath === present?.disk;
    const sizes = gapsOf(withoutVolume(disk, need))?.map(({ bytes }) => bytes);

    // Without the places of the partitions, the largest gap may still be known.
    const reported = isInPlace ? present.roomBytes : disk.freeBytes;
    const room = sizes === undefined ? (reported ?? unusedBytes(disk, others)) : Math.max(0, ...sizes);
    if (neededBytes(need) <= room) return undefined;

    const without = isInPlace ? ` without ${volume.id}` : '';
    return `it needs at least ${gigabytes(BigInt(neededBytes(need)))}, and ${disk.devPath} has ${gigabytes(BigInt(room))} of contiguous free space${without}`;
  }

  hasOtherPartitions({ devPath }: ObservedDisk, volume: string): boolean {
    return this.#disks.get(devPath)?.partitions?.some((partition) => partition.devPath !== volume) === true;
  }

  erase(disk: ObservedDisk): void {
    this.#disks.set(disk.devPath, { ...disk, partitions: [] });
  }

  drop(need: VolumeNeed): void {
    this.#volumes = this.#volumes.filter(({ id }) => id !== need.volume.id);
    for (const [path, disk] of this.#disks) this.#disks.set(path, withoutVolume(disk, need));
  }

  /** Drops the volume's present partition, and puts the new one into the smallest gap that takes it. */
  create(need: VolumeNeed): void {
    this.drop(need);

    const disk = this.#targetOf(need);
    if (disk?.partitions === undefined) return;

    const gaps = gapsBetween(disk.partitions, disk.sizeBytes).toSorted((left, right) => left.bytes - right.bytes);
    const wanted = expectedBytes(need);
    const gap = gaps.find(({ bytes }) => bytes >= wanted) ?? gaps.at(-1);
    if (gap === undefined) return;

    const partition = { devPath: need.volume.id, offsetBytes: gap.from, sizeBytes: Math.min(wanted, gap.bytes) };
    this.#disks.set(disk.devPath, { ...disk, partitions: [...disk.partitions, partition] });
  }

  #whyNotWhole(need: VolumeNeed): string | undefined {
    const { volume, disk = '' } = need;
    const partitions = this.#volumes.filter((one) => one.disk === disk && one.location !== disk);

    // A disk without a partition of Talos can be erased with its own consent.
    if (partitions.length === 0) return undefined;

    const freed = formerTypeOf(need) === 'partition' ? volume.id : undefined;
    const others = (this.#disks.get(disk)?.contents ?? []).filter((content) => content !== freed);
    return others.length === 0 ? undefined : `it takes a whole disk, and ${disk} holds ${others.join(', ')}`;
  }

  #targetOf({ volume, present, disk }: VolumeNeed): ObservedDisk | undefined {
    if (volume.type !== 'partition' || volume.kind === 'existing') return undefined;
    return this.#disks.get(disk ?? present?.disk ?? '');
  }
}

/** True if the volume would fit on the disk once that is erased. */
export function fitsWhenErased(need: VolumeNeed, { sizeBytes }: ObservedDisk): boolean {
  return gapsBetween([], sizeBytes).some(({ bytes }) => bytes >= neededBytes(need));
}

/** An upper bound for when offsets are missing, as they can be in the boot that created a partition. */
function unusedBytes({ sizeBytes }: ObservedDisk, volumes: readonly ObservedVolume[]): number {
  const partitions = new Map(
    volumes.map((one) => [one.location, one.location === one.disk ? 0 : (one.sizeBytes ?? 0)]),
  );
  return sizeBytes - [...partitions.values()].reduce((sum, bytes) => sum + bytes, 0);
}

function neededBytes({ volume }: VolumeNeed): number {
  return Number(volume.minSizeBytes ?? VOLUME_DEFAULT_MIN_BYTES);
}

/** New volumes count with their minimum, because Talos decides their order. A recreated one is made alone, and takes what it may. */
function expectedBytes(need: VolumeNeed): number {
  const { volume, present } = need;
  if (present?.location === undefined) return neededBytes(need);
  return Math.max(neededBytes(need), Number(volume.maxSizeBytes ?? present.sizeBytes ?? 0));
}

function gapsOf({ partitions, sizeBytes }: ObservedDisk): readonly Gap[] | undefined {
  return partitions && gapsBetween(partitions, sizeBytes);
}

function withoutVolume(disk: ObservedDisk, { present }: VolumeNeed): ObservedDisk {
  if (disk.partitions === undefined) return disk;
  return { ...disk, partitions: disk.partitions.filter(({ devPath }) => devPath !== present?.location) };
}
