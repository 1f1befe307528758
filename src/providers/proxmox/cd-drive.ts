/**
 * A VM's CD drive. An empty system disk falls through to the ISO in it. But Proxmox migrates no VM with a local ISO, and starts none whose ISO
 * is missing, so the ISO stays only while it is needed.
 */
import { bootOrderOf } from './disks.ts';
import { notesOf, withNotes } from './marker.ts';
import type { VmOptions } from './port.ts';

interface CdDrive {
  /** `ide0` */
  readonly key: string;
  /** `local:iso/talos.iso`, `none`, or `cdrom` for the host's own drive. */
  readonly volume: string;
}

/** Leaves out the cloud-init drive. */
export function cdDrivesOf(config: VmOptions): readonly CdDrive[] {
  return Object.entries(config).flatMap(([key, value]) => {
    const [, volume] = /^(none|cdrom|[^,]+:iso\/[^,]+),.*media=cdrom/.exec(String(value)) ?? [];
    return volume === undefined ? [] : { key, volume };
  });
}

/** The drive with an ISO that Ichor has put in for an install. Ichor 0.4 noted none, so its VMs keep theirs. */
export function installDriveOf(config: VmOptions): string | undefined {
  const noted = notesOf(config['description'], 'iso');
  return cdDrivesOf(config).find(({ volume }) => noted.includes(volume))?.key;
}

/** The first drive in the boot order, if all of those are empty. */
export function emptyDriveOf(config: VmOptions): string | undefined {
  const drives = bootOrderOf(config).flatMap((key) => cdDrivesOf(config).find((drive) => drive.key === key) ?? []);
  return drives.every(({ volume }) => volume === 'none') ? drives[0]?.key : undefined;
}

/** The options that put the ISO into the drive, or empty it. The note changes in the same call, so any later run knows what is left to do. */
export function isoOptions(
  description: string | number | undefined,
  drive: string,
  iso: string | undefined,
): VmOptions {
  return {
    description: withNotes(description, 'iso', iso === undefined ? [] : [iso]),
    [drive]: `${iso ?? 'none'},media=cdrom`,
  };
}
