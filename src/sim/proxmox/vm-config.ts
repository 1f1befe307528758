/**
 * The known VM options, and how Proxmox normalises them when storing (qemu-server API2/Qemu.pm, QemuServer.pm). Unknown options are rejected,
 * as by the real schema.
 */
import type { VmConfig } from './definition.ts';

const OPTIONS =
  /^(name|description|tags|ostype|machine|bios|efidisk0|tpmstate0|cpu|cores|sockets|numa|memory|balloon|scsihw|(scsi|virtio|sata|ide|net|ipconfig|serial|hostpci|usb)\d+|nameserver|searchdomain|boot|smbios1|agent|onboot|protection|vga|rng0|hotplug|startup)$/;
/** Request parameters that are not VM options. */
const REQUEST_PARAMETERS = ['vmid', 'pool', 'storage', 'start', 'unique', 'bwlimit', 'digest', 'delete', 'revert'];

export function unknownOptions(form: VmConfig): readonly string[] {
  return Object.keys(form).filter((key) => !OPTIONS.test(key) && !REQUEST_PARAMETERS.includes(key));
}

export const DRIVE = /^(scsi|virtio|sata|ide|efidisk|tpmstate|unused)\d+$/;

/** The size of the factory's disk images. */
const IMAGE_SIZE = '4300M';

/** Converts options to their stored form, in which each new disk has a volume name and a size. `taken` lists the existing volumes. */
export function storedOptions(vmid: number, form: VmConfig, taken: readonly string[]): VmConfig {
  const names = [...taken];
  const stored = Object.entries(form).flatMap(([key, value]): readonly (readonly [string, string])[] => {
    if (REQUEST_PARAMETERS.includes(key)) return [];
    if (key === 'tags') return [[key, [...new Set(value.toLowerCase().split(';'))].toSorted().join(';')]];
    if (/^net\d+$/.test(key) && !/(..:){5}/.test(value))
      return [[key, value.replace(/^(virtio,)?/, `virtio=BC:24:11:00:00:${(vmid % 90) + 10},`)]];
    if (!DRIVE.test(key)) return [[key, value]];

    const [volume = '', ...given] = value.split(',');
    const [storage = '', size = ''] = volume.split(':');
    if (size === 'cloudinit') return [[key, `${storage}:vm-${vmid}-cloudinit,media=cdrom`]];
    if (!/^\d+$/.test(size)) return [[key, value]];

    const options = given.filter((word) => !word.startsWith('import-from='));
    const bytes = /^(efidisk|tpmstate)/.test(key) ? '4M' : options.length < given.length ? IMAGE_SIZE : `${size}G`;
    let index = 0;
    while (names.includes(`${storage}:vm-${vmid}-disk-${index}`)) index += 1;
    const name = `${storage}:vm-${vmid}-disk-${index}`;
    names.push(name);

    return [[key, [name, ...options, `size=${bytes}`].toSorted(volumeFirst).join(',')]];
  });

  return Object.fromEntries(stored);
}

/** The volumes that the VM owns, identified by the VM id in their names. */
export function ownVolumes(vmid: number, options: Readonly<Record<string, string | null>>): readonly string[] {
  const volumes = Object.entries(options).flatMap(([key, value]) =>
    DRIVE.test(key) ? (propertyValue(value ?? '') ?? []) : [],
  );
  return volumes.filter((volume) => volume.includes(`:vm-${vmid}-`));
}

export function sizeOf(drive: string | undefined): number | undefined {
  const [, amount, unit = ''] = /^(\d+)([MGT])$/.exec(propertyValue(drive, 'size') ?? '') ?? [];
  return amount === undefined ? undefined : Number(amount) * 1024 ** ' KMGT'.indexOf(unit);
}

/** Whether the change applies immediately to a running VM with the default `hotplug` setting. `to` is null for a deletion. */
export function isHotPlugged(key: string, from: string | undefined, to: string | null): boolean {
  if (/^(scsi|virtio)\d+$/.test(key))
    return from === undefined || to === null || propertyValue(from) !== propertyValue(to);
  if (/^(ide|sata)\d+$/.test(key))
    return from?.includes('media=cdrom') === true && to?.includes('media=cdrom') === true;
  return /^(name|description|tags|onboot|startup|protection|nameserver|(net|usb|ipconfig|unused)\d+)$/.test(key);
}

/** A VM config may name any bridge and MTU. Proxmox does not check them until it attaches the NIC. */
export function nicAttachError(
  config: VmConfig,
  bridges: Readonly<Record<string, number>> | undefined,
): string | undefined {
  if (bridges === undefined) return undefined;

  for (const [key, card] of Object.entries(config).filter(([name]) => /^net\d+$/.test(name))) {
    const bridge = propertyValue(card, 'bridge') ?? '';
    const mtu = propertyValue(card, 'mtu');
    const limit = bridges[bridge];
    if (limit === undefined) return `bridge '${bridge}' does not exist`;
    if (Number(mtu) > limit) return `netdev ${key}: MTU '${mtu}' is bigger than the bridge MTU '${limit}'`;
  }

  return undefined;
}

function volumeFirst(left: string, right: string): number {
  const hasKey = Number(left.includes('=')) - Number(right.includes('='));
  return hasKey || (left < right ? -1 : 1);
}

/** Reads a property string such as `virtio=02:…,bridge=vmbr0`. Returns the value of `key`, or without `key` the first bare value. */
export function propertyValue(value: string | undefined, key?: string): string | undefined {
  const words = (value ?? '').split(',');
  if (key === undefined) return words.find((word) => !word.includes('='));
  return words.find((word) => word.startsWith(`${key}=`))?.slice(key.length + 1);
}
