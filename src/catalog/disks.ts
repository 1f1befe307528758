/**
 * How Talos divides its disk, per version and boot loader, and how small a disk may be. Sizes are exact bytes.
 * From Talos' imager and install code.
 */
import { isAtLeastMinor } from './version.ts';

const MIB = 2n ** 20n;
export const GIB = 2n ** 30n;

/** `sd-boot`: UEFI installs made by Talos 1.10 and later. `grub`: BIOS, and UEFI installs made by 1.9 and before. */
export type BootLayout = 'sd-boot' | 'grub';

export interface SystemPartition {
  readonly label: 'EFI' | 'BIOS' | 'BOOT' | 'META' | 'STATE';
  readonly sizeBytes: bigint;
}

/**
 * The fixed partitions, in order; EPHEMERAL takes what follows. `talos` is the version that *installed* the disk: an upgrade
 * never resizes them.
 */
export function systemPartitions(talos: string, layout: BootLayout): readonly SystemPartition[] {
  const boot = isAtLeastMinor(talos, '1.11') ? 2000n * MIB : 1000n * MIB;
  const tail = [
    { label: 'META', sizeBytes: MIB },
    { label: 'STATE', sizeBytes: 100n * MIB },
  ] as const;
  if (layout === 'sd-boot' && isAtLeastMinor(talos, '1.10'))
    return [{ label: 'EFI', sizeBytes: 101n * MIB + boot }, ...tail];

  return [
    { label: 'EFI', sizeBytes: 100n * MIB },
    { label: 'BIOS', sizeBytes: MIB },
    { label: 'BOOT', sizeBytes: boot },
    ...tail,
  ];
}

/** The minimum size of the EPHEMERAL partition. */
export const EPHEMERAL_MIN_BYTES = 2n * GIB;
/** The installer refuses a smaller disk. */
export const INSTALL_DISK_MIN_BYTES = 6n * GIB;
/** The minimum disk size that the Talos documentation gives. */
export const INSTALL_DISK_DOCUMENTED_BYTES = 10n * GIB;
/** The minimum size of a user volume without minSize. Below XFS_MIN_BYTES, XFS is created with an unsupported option. */
export const VOLUME_DEFAULT_MIN_BYTES = 100n * MIB;
export const XFS_MIN_BYTES = 300n * MIB;

/** The space for the GPT at both ends of the disk, rounded up to the 1 MiB partition alignment. */
export const GPT_HEAD_BYTES = MIB;
export const GPT_TAIL_BYTES = MIB;
