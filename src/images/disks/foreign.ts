/** Recognises data on a disk that does not belong to this cluster, so that it is only overwritten when the user names the disk. */
import { isProvisioned } from '../../talos/volume-ids.ts';
import type { DiscoveredVolume } from './disk.ts';

const FOREIGN_KINDS = ['talos', 'lvm', 'ceph', 'zfs', 'raid', 'windows', 'luks', 'linux', 'unknown'] as const;

export type ForeignKind = (typeof FOREIGN_KINDS)[number];

export interface ForeignContent {
  readonly kind: ForeignKind;
  readonly devPath: string;
  /** `Ceph OSD on /dev/sdb`. */
  readonly text: string;
}

export interface DiskOwnership {
  /** True if the disk is known to hold this cluster's Talos, whose partitions are then not foreign. */
  readonly isOwn: boolean;
  /** Partition labels of volumes that this cluster declares: `u-data`. */
  readonly ownLabels?: readonly string[];
}

/** Lists the foreign data on a disk. `volumes` may include other disks, which are ignored. */
export function foreignContent(
  devPath: string,
  volumes: readonly DiscoveredVolume[],
  ownership: DiskOwnership,
): readonly ForeignContent[] {
  const found: ForeignContent[] = [];
  for (const volume of volumes.filter(
    (candidate) => candidate.devPath === devPath || candidate.parentDevPath === devPath,
  )) {
    const kind = kindOf(volume);
    if (kind === undefined) continue;
    if (ownership.isOwn && (kind === 'talos' || isOwnVolume(volume, ownership))) continue;
    found.push({ kind, devPath: volume.devPath, text: `${CONTENT_NAMES[kind]} on ${volume.devPath}${nameOf(volume)}` });
  }

  return collapseTalosPartitions(found);
}

/** Saved observations have a content as its text alone, so these names are a stored form. `foreignKindOf` reads it. */
export const CONTENT_NAMES: Readonly<Record<ForeignKind, string>> = {
  talos: 'Talos of another cluster',
  lvm: 'LVM',
  ceph: 'Ceph OSD',
  zfs: 'ZFS pool',
  raid: 'Linux software RAID',
  windows: 'Windows',
  luks: 'an encrypted volume',
  linux: 'a file system',
  unknown: 'a partition of unknown content',
};

/** Undefined for a text that `foreignContent` has not written. */
export function foreignKindOf(text: string): ForeignKind | undefined {
  return FOREIGN_KINDS.find((kind) => text.startsWith(`${CONTENT_NAMES[kind]} on `));
}

/**
 * Joins the Windows partitions of each disk into one entry, for display. Talos cannot read NTFS, so it recognizes only Windows' small helper
 * partitions, and not the one with the files.
 */
export function summarizeContents(texts: readonly string[]): readonly string[] {
  const diskOf = (text: string): string | undefined => PARTITION_OF_DISK.exec(text)?.[1];
  const isWindows = (text: string): boolean => foreignKindOf(text) === 'windows';
  const isData = (text: string): boolean =>
    foreignKindOf(text) === 'unknown' && text.endsWith('(Basic data partition)');
  const disks = new Set(texts.filter(isWindows).map(diskOf));
  const listed = new Set<string>();

  return texts.flatMap((text) => {
    const disk = diskOf(text);
    if (disk === undefined || !disks.has(disk) || !(isWindows(text) || isData(text))) return text;
    if (listed.has(disk)) return [];
    listed.add(disk);
    return `Windows and all its files on ${disk}`;
  });
}

const PARTITION_OF_DISK = / on (\/dev\/(?:\w+\d(?=p)|(?:s|v|xv|h)d[a-z]+))p?\d+(?: \(.*\))?$/;

const TALOS_LABELS = new Set(['META', 'STATE', 'EPHEMERAL', 'BOOT', 'BIOS', 'IMAGECACHE']);

/** Partition type GUIDs (UEFI specification and the Discoverable Partitions list). */
const TYPES: Readonly<Record<string, ForeignKind>> = {
  'e3c9e316-0b5c-4db8-817d-f92df00215ae': 'windows',
  'de94bba4-06d1-4d40-a16a-bfd50179d6ac': 'windows',
  'e6d6d379-f507-44c2-a23c-238f2a3df928': 'lvm',
  'a19d880f-05fc-4d3b-a006-743f0f84911e': 'raid',
  '4fbd7e29-9d25-41b8-afd0-062c0ceff05d': 'ceph',
  '6a898cc3-1dd2-11b2-99a6-080020736631': 'zfs',
};

function kindOf(volume: DiscoveredVolume): ForeignKind | undefined {
  const content = (volume.name ?? '').toLowerCase();
  const label = volume.partitionLabel ?? '';
  const isTalos = content === 'talosmeta' || TALOS_LABELS.has(label) || isProvisioned(label);
  const byContent = kindOfContent(content);

  // Talos encrypts its own volumes, too.
  if (byContent !== undefined) return byContent === 'luks' && isTalos ? 'talos' : byContent;

  const byType = TYPES[(volume.partitionType ?? '').toLowerCase()];
  if (byType !== undefined) return byType;
  if (isTalos) return 'talos';
  if (['xfs', 'ext4', 'ext3', 'ext2', 'extfs', 'btrfs', 'swap', 'squashfs', 'f2fs'].includes(content)) return 'linux';

  // Ignore the partition table itself, and the FAT boot partitions that every system has.
  if (volume.kind === 'disk' || content === 'vfat') return undefined;

  return label === 'EFI' || isTiny(volume) ? undefined : 'unknown';
}

function kindOfContent(content: string): ForeignKind | undefined {
  if (/^lvm2?/.test(content)) return 'lvm';
  if (/bluestore|ceph/.test(content)) return 'ceph';
  if (content.startsWith('zfs')) return 'zfs';
  if (/^(?:linux_raid_member|mdraid|md)/.test(content)) return 'raid';
  if (/^(?:ntfs|bitlocker|refs)/.test(content)) return 'windows';
  return content === 'luks' ? 'luks' : undefined;
}

function isOwnVolume(volume: DiscoveredVolume, { ownLabels = [] }: DiskOwnership): boolean {
  return (
    volume.partitionLabel !== undefined &&
    (ownLabels.includes(volume.partitionLabel) || TALOS_LABELS.has(volume.partitionLabel))
  );
}

function isTiny(volume: DiscoveredVolume): boolean {
  return volume.sizeBytes !== undefined && BigInt(volume.sizeBytes) <= 2n ** 21n;
}

function nameOf({ partitionLabel, label }: DiscoveredVolume): string {
  const name = partitionLabel === undefined || partitionLabel === '' ? label : partitionLabel;
  return name === undefined || name === '' ? '' : ` (${name})`;
}

/** One line for Talos, however many partitions it has. */
function collapseTalosPartitions(found: readonly ForeignContent[]): readonly ForeignContent[] {
  const first = found.find(({ kind }) => kind === 'talos');
  return found.filter((content) => content.kind !== 'talos' || content === first);
}
