/** Reads a machine's disks, what is on them, and which one Talos is installed on. */
import type { DiscoveredVolume as ContentRow } from '../../images/disks/disk.ts';
import { foreignContent } from '../../images/disks/foreign.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import {
  blockDeviceKind,
  diskKind,
  systemDiskKind,
  type BlockDevice,
  type Disk,
} from '../../talos-api/resources/disks.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { discoveredVolumeKind, type DiscoveredVolume } from '../../talos-api/resources/volumes.ts';
import { nonEmptyField } from './filled.ts';
import { extentsOn, largestGapBytes } from './free-space.ts';
import type { ObservedDisk, SystemDisk } from './observation.ts';
import { readPartitions } from './partitions.ts';

/** Partitions that every install recreates. They hold no user data. */
const BOOT_PARTITIONS = new Set(['EFI', 'BIOS', 'BOOT', 'META']);
/** Matches virtual block devices, such as the loop devices that hold Talos' own squashfs images. */
const NOT_A_DISK = /^(loop|ram|zram|dm-)/;

export async function readDisks(session: TalosNodeSession, options: CallOptions): Promise<readonly ObservedDisk[]> {
  const [all, volumes] = await Promise.all([readAll(session, diskKind, options), readPartitions(session, options)]);
  const disks = all.filter(({ name }) => !NOT_A_DISK.test(name));
  const hasGpt = (disk: Disk): boolean => volumes.some(({ name, content }) => name === disk.name && content === 'gpt');
  const devices = disks.every(hasGpt) ? [] : await readAll(session, blockDeviceKind, options);

  return disks.map((disk) => {
    const heldBy = all.filter(({ secondaryDisks }) => secondaryDisks.includes(disk.name)).map(({ name }) => name);
    return {
      ...toObservedDisk(disk, volumes, unknownPartitions(disk.name, volumes, devices)),
      ...(heldBy.length > 0 && { heldBy }),
    };
  });
}

/** Reads which disk Talos is installed on. The result is null when Talos runs from memory. */
export async function readSystemDisk(session: TalosNodeSession, options: CallOptions): Promise<SystemDisk | null> {
  const system = await readOne(session, systemDiskKind, undefined, options);
  if (system === undefined || system.devPath === '') return null;
  const { devPath, diskId } = system;
  const disk = await readOne(session, diskKind, diskId || devPath.slice('/dev/'.length), options);
  return { devPath, ...nonEmptyField('serial', disk?.serial) };
}

/** Reads the labels of the partitions of all disks. */
export async function readPartitionLabels(session: TalosNodeSession, options: CallOptions): Promise<readonly string[]> {
  const volumes = await readAll(session, discoveredVolumeKind, options);
  return volumes.map(({ partitionLabel }) => partitionLabel).filter((label) => label !== '');
}

/** Finds partitions that only the kernel knows. Talos reads only GPT, so even a full MBR disk looks blank to it. */
function unknownPartitions(
  disk: string,
  volumes: readonly DiscoveredVolume[],
  devices: readonly BlockDevice[],
): readonly ContentRow[] {
  const known = new Set(volumes.map(({ name }) => name));
  // Talos has not probed this disk yet, so all its partitions would seem unknown.
  if (!known.has(disk)) return [];
  return devices
    .filter(({ name, parent }) => parent === disk && !known.has(name))
    .map(({ name }) => ({ devPath: `/dev/${name}`, kind: 'partition', parentDevPath: `/dev/${disk}` }));
}

function toObservedDisk(
  disk: Disk,
  volumes: readonly DiscoveredVolume[],
  unknown: readonly ContentRow[],
): ObservedDisk {
  const { name, sizeBytes, symlinks } = disk;
  const devPath = disk.devPath || `/dev/${name}`;
  const free = largestGapBytes(devPath, { partitions: volumes, diskSizes: new Map([[devPath, sizeBytes]]) });

  // Partitions show that a disk has Talos, but not to which cluster it belongs.
  const rows = [...volumes.map(toContentRow), ...unknown];
  const foreign = foreignContent(devPath, rows, { isOwn: false }).filter(({ kind }) => kind !== 'talos');
  const iso = volumes.find((volume) => volume.content === 'iso9660' && [volume.name, volume.parent].includes(name));

  return {
    name,
    devPath,
    sizeBytes,
    readonly: disk.isReadonly,
    cdrom: disk.isCdrom,
    ...nonEmptyField('model', disk.model),
    ...nonEmptyField('serial', disk.serial),
    ...nonEmptyField('wwid', disk.wwid),
    ...nonEmptyField('uuid', disk.uuid),
    ...nonEmptyField('modalias', disk.modalias),
    ...nonEmptyField('busPath', disk.busPath),
    ...nonEmptyField('transport', disk.transport),
    ...nonEmptyField('isoLabel', iso?.label),
    operatingSystem: unknown.length > 0 ? 'possible' : operatingSystemOn(name, volumes),
    rotational: disk.isRotational,
    symlinks: symlinks.length === 0 ? undefined : symlinks,
    foreign: foreign.length === 0 ? undefined : foreign.map(({ text }) => text),
    contents: [
      ...volumes.flatMap((volume) => contentOf(name, volume)),
      ...unknown.map((partition) => partition.devPath.slice('/dev/'.length)),
    ],
    isUnread: volumes.some((volume) => volume.name === name) ? undefined : true,
    freeBytes: free,
    partitions: extentsOn(devPath, volumes),
  };
}

/** The type GUIDs of the EFI system partition and of GRUB's BIOS boot partition. */
const LOADER_TYPES = new Set(['c12a7328-f81f-11d2-ba4b-00a0c93ec93b', '21686148-6449-6e6f-744e-656564454649']);
/**
 * Apple's types, and "basic data" for exFAT. macOS puts an EFI system partition before these on data disks,
 * too.
 */
const MAC_DATA_TYPE = /-11aa-aa11-00306543ecac$|^ebd0a0a2-b9e5-4433-87c0-68b6b72699c7$/;

function operatingSystemOn(disk: string, volumes: readonly DiscoveredVolume[]): ObservedDisk['operatingSystem'] {
  const types = volumes.filter(({ parent }) => parent === disk).map(({ partitionType }) => partitionType.toLowerCase());
  if (!types.some((type) => LOADER_TYPES.has(type))) return undefined;
  return types.every((type) => LOADER_TYPES.has(type) || MAC_DATA_TYPE.test(type)) ? 'possible' : 'likely';
}

function toContentRow(volume: DiscoveredVolume): ContentRow {
  return {
    devPath: volume.devPath || `/dev/${volume.name}`,
    kind: volume.type === 'partition' ? 'partition' : 'disk',
    ...nonEmptyField('parentDevPath', volume.parentDevPath),
    ...nonEmptyField('name', volume.content),
    ...nonEmptyField('label', volume.label),
    ...nonEmptyField('partitionLabel', volume.partitionLabel),
    ...nonEmptyField('partitionType', volume.partitionType),
    sizeBytes: volume.sizeBytes === 0 ? undefined : volume.sizeBytes,
  };
}

function contentOf(disk: string, { name, parent, content, partitionLabel }: DiscoveredVolume): readonly string[] {
  // Report a file system on the bare disk, but not a partition table, which holds no data.
  if (name === disk) return ['', 'gpt', 'mbr', 'dos'].includes(content) ? [] : [content];
  if (parent !== disk || BOOT_PARTITIONS.has(partitionLabel)) return [];
  return [partitionLabel || content || name];
}

/** Returns true if Talos recognizes nothing on the disk. It may still hold data: Talos has no probe for NTFS, exFAT, bcache or a RAID member. */
export function hasNoKnownContent({ contents, foreign, isUnread }: ObservedDisk): boolean {
  return contents.length === 0 && foreign === undefined && isUnread !== true;
}

/** Returns true if only the kernel knows the disk's partitions, as with an MBR. Talos takes such a disk for blank, and overwrites it. */
export function hasOnlyUnknownPartitions({ name, contents, partitions }: ObservedDisk): boolean {
  return partitions?.length === 0 && contents.length > 0 && contents.every((content) => content.startsWith(name));
}
