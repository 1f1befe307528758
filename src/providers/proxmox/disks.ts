/** The volumes in a VM's config, and what each is for. */
import { notesOf } from './marker.ts';
import type { PendingOptions, VmOptions } from './port.ts';
import { parseProperties } from './property-string.ts';

export interface VmDisk {
  /** The disk's key in the VM config, such as `scsi1` or `unused0`. */
  readonly key: string;
  /** `local-lvm:vm-301-disk-1` */
  readonly volume: string;
  /** Absent for a detached disk. */
  readonly sizeBytes?: number;
  readonly serial?: string;
  readonly wwn?: string;
  /**
   * `data`: any other disk that the VM owns, also a detached one. `firmware`: EFI variables and TPM. `replaced`: a former system disk.
   * `foreign`: outlives the VM, such as a volume of the CSI driver or a device of the host.
   */
  readonly role: 'system' | 'data' | 'firmware' | 'replaced' | 'foreign';
}

const DRIVE = /^(scsi|virtio|sata|ide|efidisk|tpmstate|unused)\d+$/;
const UNITS = ['', 'K', 'M', 'G', 'T'];

/** Lists a VM's disks. Includes those in its pending changes, since destroying the VM deletes them too. */
export function disksOf(vmid: number, config: VmOptions, pending: PendingOptions = {}): readonly VmDisk[] {
  const drives = [...Object.entries(config), ...Object.entries(pending)]
    .flatMap(([key, value]) => (DRIVE.test(key) && value !== null ? { key, ...driveOf(String(value)) } : []))
    .filter(({ volume, keys }) => keys['media'] !== 'cdrom' && volume !== 'none')
    .filter((drive, index, all) => all.findIndex(({ volume }) => volume === drive.volume) === index)
    .toSorted((left, right) => left.key.localeCompare(right.key, 'en', { numeric: true }));
  const order = [...bootOrderOf(config), 'scsi0', 'virtio0', 'sata0'];
  const system = order.flatMap((key) => drives.find((drive) => drive.key === key) ?? [])[0];
  const replaced = notesOf(config['description'], 'replaced');

  return drives.map((drive) => {
    const { key, volume, keys } = drive;
    const [, amount, unit = ''] = /^([\d.]+)([KMGT]?)$/.exec(keys['size'] ?? '') ?? [];
    const roles = [
      !isOwned(vmid, volume) && 'foreign',
      drive === system && 'system',
      /^(efidisk|tpmstate)/.test(key) && 'firmware',
      key.startsWith('unused') && replaced.includes(volume) && 'replaced',
    ] as const;

    return {
      key,
      volume,
      sizeBytes: amount === undefined ? undefined : Number(amount) * 1024 ** UNITS.indexOf(unit),
      serial: keys['serial'],
      wwn: keys['wwn'],
      role: roles.find((role) => role !== false) ?? 'data',
    };
  });
}

/** Finds the attached disk for each of the file's data disks. Disks that a person or Terraform has added have no name, and are matched in order. */
export function matchDataDisks(
  wanted: readonly { readonly name: string }[],
  disks: readonly VmDisk[],
): readonly (VmDisk | undefined)[] {
  const attached = disks.filter(({ role, sizeBytes }) => role === 'data' && sizeBytes !== undefined);
  const unnamed = attached.filter(({ serial }) => serial === undefined);
  return wanted.map(({ name }) => attached.find(({ serial }) => serial === name) ?? unnamed.shift());
}

export function bootOrderOf(config: VmOptions): readonly string[] {
  return parseProperties(String(config['boot'] ?? '')).keys['order']?.split(';') ?? [];
}

/** The volumes that are deleted with the VM. */
export function ownedVolumes(disks: readonly VmDisk[]): readonly string[] {
  return disks.flatMap(({ role, volume }) => (role === 'foreign' ? [] : volume)).toSorted();
}

/** True for a volume of the CSI driver. Detaching does not delete it, because another VM id owns it. */
export function isCsiVolume({ role, volume }: VmDisk): boolean {
  return role === 'foreign' && /[:/]vm-\d+-pvc-/.test(volume);
}

/** The first key of the form `scsi1` that is not in use. */
export function freeKey(prefix: string, taken: readonly string[], from = 0): string {
  let index = from;
  while (taken.includes(`${prefix}${index}`)) index += 1;
  return `${prefix}${index}`;
}

function driveOf(value: string): { readonly volume: string; readonly keys: Readonly<Record<string, string>> } {
  const { first, keys } = parseProperties(value);
  return { volume: first ?? keys['file'] ?? keys['volume'] ?? 'none', keys };
}

/** A volume belongs to the VM whose id is in its name. A linked clone's volume is prefixed with its base: `base-900-disk-0/vm-301-disk-0`. */
function isOwned(vmid: number, volume: string): boolean {
  return !volume.startsWith('/') && new RegExp(`[:/]vm-${vmid}-[^/]*$`).test(volume);
}
