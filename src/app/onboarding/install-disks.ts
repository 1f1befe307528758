/** Chooses a machine's install disk. It never offers the boot medium, and proposes no disk of a machine with data. */
import { INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import { diskIdentity, type DiskIdentity } from '../../images/disks/identity.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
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

/**
 * The disk to install on without a question, if there is one. Where an internal disk holds data, the machine was in use, so its other disks
 * may hold data in a format that Talos does not know. A USB drive is never proposed: it may be a boot medium that Talos does not recognize.
 */
export function proposedDisk(machine: Survey): DiskOption | undefined {
  const options = diskOptions(machine);
  if (machine.systemDisk !== undefined) return options[0];
  if (usedDisks(machine).length > 0) return undefined;
  return options.find(({ disk }) => hasNoKnownContent(disk) && disk.transport !== 'usb');
}

/** Explains why `proposedDisk` has no result. */
export function whyNoDisk(machine: Survey): string {
  const used = usedDisks(machine).map(({ devPath }) => devPath);
  if (used.length === 0) return `${machine.address} has no internal disk that Ichor can propose`;
  const unknown = diskOptions(machine).filter(({ disk }) => hasNoKnownContent(disk));
  const hasData = `${machine.address} has data on ${used.join(', ')}`;
  if (unknown.length === 0) return hasData;
  return `${hasData}, and ${unknown.map(({ disk }) => disk.devPath).join(', ')} may hold data in a format that Talos does not know`;
}

/** The internal disks on which Talos sees data. */
function usedDisks({ disks }: Survey): readonly ObservedDisk[] {
  const internal = disks.filter((disk) => disk.transport !== 'usb' && !isBootMedium(disk));
  return internal.filter((disk) => disk.isUnread !== true && !hasNoKnownContent(disk));
}

/** Prefers disks of at least `PREFERRED_DISK_BYTES`, then SSDs, then the size closest to `PREFERRED_DISK_BYTES`. */
function compareDisks(left: ObservedDisk, right: ObservedDisk): number {
  const rank = (disk: ObservedDisk): readonly number[] =>
    [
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
