/** The partitions that each Talos version's installer creates for UEFI with systemd-boot (catalog/disks.ts). */
import { systemPartitions } from '../../catalog/disks.ts';
import { EFI_SYSTEM, LINUX_FILESYSTEM, type NewPartition } from './disk-content.ts';

const CONTENTS: Readonly<Record<string, { readonly content: string; readonly type: string }>> = {
  EFI: { content: 'vfat', type: EFI_SYSTEM },
  META: { content: 'talosmeta', type: LINUX_FILESYSTEM },
  STATE: { content: 'xfs', type: LINUX_FILESYSTEM },
};

export function systemLayout(talos: string): readonly Omit<NewPartition, 'uuid'>[] {
  return systemPartitions(talos, 'sd-boot').map(({ label, sizeBytes }) => ({
    label,
    size: Number(sizeBytes),
    ...(CONTENTS[label] ?? { content: '', type: LINUX_FILESYSTEM }),
  }));
}
