/** Chooses a machine's install disk. It never offers the boot medium, and never proposes a disk with data. */
import { INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import { diskIdentity, type DiskIdentity } from '../../images/disks/identity.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';

export interface DiskOption {
  readonly disk: ObservedDisk;
  readonly selector: DiskIdentity;
}

/** The preferred install disk size: enough for workload images, while leaving larger disks for data. */
const PREFERRED_DISK_BYTES = 48 * 2 ** 30;

/** Signatures of boot media: an ISO file system, and the partition labels of xorriso and Ventoy. */
const BOOT_MEDIUM = /^(iso9660|Gap\d|ISOHybrid\d?|EFI boot partition|VTOYEFI|Ventoy)$/i;

export function isBootMedium({ cdrom, contents }: ObservedDisk): boolean {
  return cdrom || contents.some((content) => BOOT_MEDIUM.test(content));
}

export function isBlankDisk({ contents, foreign, isUnread }: ObservedDisk): boolean {
  return contents.length === 0 && foreign === undefined && isUnread !== true;
}

/** The candidate install disks, best first. If Talos is already installed, only its system disk is offered. */
export function diskOptions({ disks, systemDisk }: Survey): readonly DiskOption[] {
  const isUsable = (disk: ObservedDisk): boolean =>
    systemDisk === undefined
      ? !disk.readonly && !isBootMedium(disk) && disk.sizeBytes >= INSTALL_DISK_MIN_BYTES
      : disk.devPath === systemDisk;
  return disks
    .filter(isUsable)
    .toSorted(compareDisks)
    .flatMap((disk) => {
      const selector = diskIdentity(disk, disks);
      return selector === undefined ? [] : { disk, selector };
    });
}

/** A USB drive is never proposed: it may be a boot medium that Talos does not recognize. */
export function proposedDisk(machine: Survey): DiskOption | undefined {
  return diskOptions(machine).find(
    ({ disk }) => disk.devPath === machine.systemDisk || (isBlankDisk(disk) && disk.transport !== 'usb'),
  );
}

/** Prefers blank disks, then those of at least `PREFERRED_DISK_BYTES`, then SSDs, then the size closest to `PREFERRED_DISK_BYTES`. */
function compareDisks(left: ObservedDisk, right: ObservedDisk): number {
  const rank = (disk: ObservedDisk): readonly number[] =>
    [
      !isBlankDisk(disk),
      disk.sizeBytes < PREFERRED_DISK_BYTES,
      disk.rotational === true,
      Math.abs(disk.sizeBytes - PREFERRED_DISK_BYTES),
    ].map(Number);
  const other = rank(right);
  return (
    rank(left)
      .map((value, index) => value - (other[index] ?? 0))
      .find((difference) => difference !== 0) ?? 0
  );
}
