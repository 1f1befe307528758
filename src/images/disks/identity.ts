/**
 * A disk's identity is a selector that matches exactly this disk of the machine at every boot. Device names do not qualify, because
 * Linux assigns them in discovery order. Talos reports no serial number for virtio-scsi, SATA, SAS and USB disks.
 */
import { describeDisk, type DiskFacts } from './disk.ts';
import { diskFieldExpression } from '../../talos/disk-field.ts';
import { diskPathExpression } from '../../talos/disk-path.ts';

/** A value for `install.disk` or a volume's `disk`. A string is a link under /dev/disk. */
export type DiskIdentity = string | { readonly serial: string } | { readonly wwid: string };

/**
 * Picks a stable selector for the disk, preferring its own identifiers to the port that it is plugged into. Undefined if nothing
 * distinguishes the disk from the machine's other `disks`.
 */
export function diskIdentity(disk: DiskFacts, disks: readonly DiskFacts[]): DiskIdentity | undefined {
  const others = disks.filter(({ devPath }) => devPath !== disk.devPath);
  const { serial = '', wwid = '', transport = '' } = disk;

  // Talos' field selectors skip a disk without a transport, and read `*` as a wildcard. Padded values do not survive copying.
  const isSelectable = (value: string): boolean => transport !== '' && /^[^\s*]+$/.test(value);
  // When two disks claim one link, as in cheap USB enclosures, udev gives it to either of them.
  const hasTwin = others.some((other) => other.model === disk.model && linksIn(other, 'by-id').length === 0);

  return [
    ...(isSelectable(serial) ? [{ serial }] : []),
    ...(isSelectable(wwid) ? [{ wwid }] : []),
    ...(hasTwin ? [] : linksIn(disk, 'by-id')),
    ...linksIn(disk, 'by-path'),
  ].find((identity) => !others.some((other) => hasIdentity(other, identity)));
}

export function hasIdentity(disk: DiskFacts, identity: DiskIdentity): boolean {
  if (typeof identity === 'string') return disk.symlinks?.includes(identity) === true;
  return 'serial' in identity ? disk.serial === identity.serial : disk.wwid === identity.wwid;
}

/** The identity as CEL, which a plan can store and evaluate in a later boot. */
export function identityExpression(identity: DiskIdentity): string {
  if (typeof identity === 'string') return diskPathExpression(identity);
  return 'serial' in identity
    ? diskFieldExpression('serial', identity.serial)
    : diskFieldExpression('wwid', identity.wwid);
}

/** Renders YAML that can be pasted after `disk:`, also inside braces. */
export function renderIdentity(identity: DiskIdentity): string {
  if (typeof identity === 'string') return /^[\w/.-]+$/.test(identity) ? identity : JSON.stringify(identity);
  return 'serial' in identity
    ? `{ serial: ${JSON.stringify(identity.serial)} }`
    : `{ wwid: ${JSON.stringify(identity.wwid)} }`;
}

/** Lists disks for a person to choose from. Shows each disk's identifier, without repeating the serial number. */
export function describeChoices(choices: readonly DiskFacts[], disks: readonly DiskFacts[] = choices): string {
  return choices
    .map((disk) => {
      const identity = diskIdentity(disk, disks);
      if (identity === undefined || (typeof identity === 'object' && 'serial' in identity)) return describeDisk(disk);
      return `${describeDisk(disk)} (${renderIdentity(identity)})`;
    })
    .join('; ');
}

/** Leaves out links that are named after the disk's content, since a wipe removes them. */
function linksIn({ symlinks = [] }: DiskFacts, folder: 'by-id' | 'by-path'): readonly string[] {
  return symlinks
    .filter((link) => link.startsWith(`/dev/disk/${folder}/`) && !link.includes('/lvm-pv-uuid-'))
    .toSorted();
}
