/** Chooses a machine's install disk. It never offers the boot medium. */
import { INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import { diskIdentity, type DiskIdentity } from '../../images/disks/identity.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import { foreignKindOf, CONTENT_NAMES } from '../../images/disks/foreign.ts';

export interface DiskOption {
  readonly disk: ObservedDisk;
  readonly selector: DiskIdentity;
}

/** The preferred install disk size: enough for workload images, while leaving larger disks for data. */
const PREFERRED_DISK_BYTES = 48 * 2 ** 30;

/** Signatures of boot media: an ISO file system, and the partition labels of xorriso and Ventoy. */
const BOOT_MEDIUM = /^(iso9660|Gap\d|ISOHybrid\d?|EFI boot partition|VTOYEFI|Ventoy)$/i;

export function isBootMedium({ cdrom, contents, isoLabel }: ObservedDisk): boolean {
  return cdrom || isoLabel !== undefined || contents.some((content) => BOOT_MEDIUM.test(content));
}

/** The candidate install disks, best first. If Talos is already installed, only its system disk is offered. */
export function diskOptions(machine: Survey): readonly DiskOption[] {
  const { disks, systemDisk } = machine;
  const isUsable = (disk: ObservedDisk): boolean =>
    systemDisk === undefined
      ? !disk.readonly && !isBootMedium(disk) && disk.sizeBytes >= INSTALL_DISK_MIN_BYTES
      : disk.devPath === systemDisk;

  return disks
    .filter(isUsable)
    .toSorted((left, right) => compareDisks(left, right))
    .flatMap((disk) => {
      const selector = diskIdentity(disk, disks) ?? nameIfOnlyDisk(disk, disks);
      return selector === undefined ? [] : { disk, selector };
    });
}

/** Xen's disks have no serial number and no link under /dev/disk. Without a second disk to confuse it with, the name will do. */
function nameIfOnlyDisk(disk: ObservedDisk, disks: readonly ObservedDisk[]): string | undefined {
  const hasOther = disks.some(
    (other) => other !== disk && other.sizeBytes > 0 && !other.readonly && !isBootMedium(other),
  );
  return hasOther ? undefined : disk.devPath;
}

/** Which machines with data get a proposal: none, those with one internal disk, or also those with one bootable disk. */
export type UsedDisks = 'none' | 'only-disk' | 'best-disk';

/** `isAllowed` is the flag `--used-disks`. `isReviewed` means that a person sees the proposal before it is written. */
export function usedDisksFor({
  isAllowed,
  isReviewed,
}: Readonly<Record<'isAllowed' | 'isReviewed', boolean>>): UsedDisks {
  if (isAllowed) return 'best-disk';
  return isReviewed ? 'only-disk' : 'none';
}

/**
 * The disk to propose, if there is one. A USB drive is never proposed: it may be a boot medium that Talos does not recognize. Nor is a disk
 * that looks empty in a used machine: it may hold a format that Talos does not know, and `apply` would ask for no consent.
 */
export function proposedDisk(
  machine: Survey,
  used: UsedDisks,
  isAllowed: (disk: ObservedDisk) => boolean = () => true,
): DiskOption | undefined {
  const options = diskOptions(machine).filter(({ disk }) => isAllowed(disk));
  if (machine.systemDisk !== undefined) return options[0];

  const internal = options.filter(({ disk }) => disk.transport !== 'usb');
  const withData = usedDisks(machine);
  if (withData.length === 0) return internal.find(({ disk }) => disk.isUnread !== true);
  if (used === 'none') return undefined;
  if (internal.length === 1 && withData.length === 1) return internal.find(({ disk }) => withData.includes(disk));

  const mayBoot = withData.filter(({ operatingSystem }) => operatingSystem !== undefined);
  if (used === 'only-disk' || mayBoot.length > 1) return undefined;

  return internal.find(({ disk }) => mayBoot.includes(disk) && isBootable(disk));
}

export function isBootable({ operatingSystem }: ObservedDisk): boolean {
  return operatingSystem === 'likely';
}

export function bootableDisks(machine: Survey): readonly ObservedDisk[] {
  return usedDisks(machine).filter(isBootable);
}

/** What Talos sees on a disk, each kind once: `Windows`, `LVM, a file system`. */
export function contentText({ foreign = [], contents }: ObservedDisk): string {
  const kinds = new Set(foreign.map((text) => foreignKindOf(text) ?? 'unknown'));
  // Talos cannot read NTFS, so Windows always comes with such a partition.
  if (kinds.has('windows')) kinds.delete('unknown');

  return (kinds.size > 0 ? [...kinds].map((kind) => CONTENT_NAMES[kind]) : contents).join(', ');
}

/** The refusal for machines that got no install disk. */
export function noDiskMessage(machines: readonly Survey[]): string {
  const hasNoChoice = machines.every((machine) => proposedDisk(machine, 'only-disk') !== undefined);
  const lead = hasNoChoice ? 'the install would erase data' : 'you must choose the install disk';
  return `${lead}: ${machines.map(whyNoDisk).join('; ')}`;
}

/** Explains why `proposedDisk` has no result. */
export function whyNoDisk(machine: Survey): string {
  const used = usedDisks(machine).map(({ devPath }) => devPath);
  if (used.length === 0) return `${machine.address} has no internal disk that Ichor can propose`;
  const unknown = diskOptions(machine).filter(({ disk }) => hasNoKnownContent(disk) && disk.transport !== 'usb');
  const hasData = `${machine.address} has data on ${used.join(', ')}`;
  if (unknown.length === 0) return hasData;
  return `${hasData}, and ${unknown.map(({ disk }) => disk.devPath).join(', ')} may hold data in a format that Talos does not know`;
}

/** The internal disks on which Talos sees data. */
function usedDisks({ disks }: Survey): readonly ObservedDisk[] {
  const internal = disks.filter((disk) => disk.transport !== 'usb' && !isBootMedium(disk));
  return internal.filter((disk) => disk.isUnread !== true && !hasNoKnownContent(disk));
}

/** Prefers internal disks, then bootable ones, then those of at least `PREFERRED_DISK_BYTES`, then SSDs, then the size closest to `PREFERRED_DISK_BYTES`. */
function compareDisks(left: ObservedDisk, right: ObservedDisk): number {
  const rank = (disk: ObservedDisk): readonly number[] =>
    [
      disk.transport === 'usb',
      !isBootable(disk),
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
