/** Disks that were used before, as Talos sees them: another Talos, LVM, Ceph, ZFS, Windows, another Linux. */
import type { DiskDefinition, DiskHolding } from '../definition.ts';
import { seededUuid, type Seed } from '../seeded.ts';
import { EFI_SYSTEM, LINUX_FILESYSTEM, MIB, type DiskContent, type Partition } from './disk-content.ts';
import { systemLayout } from './system-layout.ts';

export function initialContent(disk: DiskDefinition, seed: Seed): DiskContent {
  const { holds, partitions = [] } = disk;
  return holds === undefined ? { format: 'gpt', partitions } : foreignContent(disk, holds, seed);
}

/** Talos' blkid recognises LVM, BlueStore, ZFS and ext4 but not NTFS, so Windows shows only through its partition types. */
export function foreignContent(disk: DiskDefinition, holding: DiskHolding, seed: Seed): DiskContent {
  switch (holding.kind) {
    case 'lvm':
      return { format: 'lvm2-pv', partitions: [] };
    case 'lvm-active':
      return { format: 'lvm2-pv', partitions: [], hasLogicalVolume: true };
    case 'ceph':
      return { format: 'bluestore', partitions: [] };
    case 'zfs':
      return partitioned(disk, seed, [
        {
          label: 'zfs-data',
          content: 'zfs',
          type: '6a898cc3-1dd2-11b2-99a6-080020736631',
          size: disk.sizeBytes - 10 * MIB,
        },
        { label: '', content: '', type: '6a945a3b-1dd2-11b2-99a6-080020736631', size: 8 * MIB },
      ]);
    case 'windows':
      return partitioned(disk, seed, [
        { label: 'EFI system partition', content: 'vfat', type: EFI_SYSTEM, size: 100 * MIB },
        {
          label: 'Microsoft reserved partition',
          content: '',
          type: 'e3c9e316-0b5c-4db8-817d-f92df00215ae',
          size: 16 * MIB,
        },
        {
          label: 'Basic data partition',
          content: '',
          type: 'ebd0a0a2-b9e5-4433-87c0-68b6b72699c7',
          size: disk.sizeBytes - 800 * MIB,
        },
        { label: '', content: '', type: 'de94bba4-06d1-4d40-a16a-bfd50179d6ac', size: 600 * MIB },
      ]);
    case 'linux':
      return partitioned(disk, seed, [
        { label: '', content: 'vfat', type: EFI_SYSTEM, size: 512 * MIB },
        { label: 'root', content: 'ext4', type: LINUX_FILESYSTEM, size: disk.sizeBytes - 600 * MIB },
      ]);
    case 'iso':
      return { format: 'iso9660', label: holding.label ?? 'TALOS_V1_14_1', partitions: [] };
    case 'mbr':
      return { format: '', partitions: [], mbrPartitions: 2 };
    case 'talos': {
      const system = systemLayout(holding.talos ?? 'v1.12.4');
      const used = system.reduce((sum, { size }) => sum + size, 0);
      return partitioned(disk, seed, [
        ...system,
        { label: 'EPHEMERAL', content: 'xfs', type: LINUX_FILESYSTEM, size: disk.sizeBytes - used - 10 * MIB },
      ]);
    }
  }
}

interface PartitionLayout {
  readonly label: string;
  readonly content: string;
  readonly type: string;
  readonly size: number;
}

function partitioned(disk: DiskDefinition, seed: Seed, laid: readonly PartitionLayout[]): DiskContent {
  const partitions: Partition[] = [];
  let offset = MIB;

  for (const [position, layoutEntry] of laid.entries()) {
    const size = Math.max(MIB, Math.floor(layoutEntry.size / MIB) * MIB);
    const uuid = seededUuid(seed, `foreign/${disk.name}/${disk.serial ?? ''}/${position}`);
    partitions.push({ ...layoutEntry, index: position + 1, offset, size, uuid });
    offset += size;
  }

  return { format: 'gpt', partitions };
}
