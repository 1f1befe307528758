/** A disk's serial number and symlinks, as udev and Talos report them. */
import type { DiskDefinition, MachineDefinition } from '../definition.ts';

/** The SCSI driver exposes no serial number in sysfs. Talos falls back to udev's helpers, but not for every transport. */
export function reportedSerial({ name, transport, serial }: DiskDefinition): string | undefined {
  return name.startsWith('sd') && ['virtio', 'sata', 'sas', 'usb'].includes(transport) ? undefined : serial;
}

/** The disk's udev symlinks below /dev/disk that configs commonly use. */
export function diskLinks(disk: DiskDefinition): readonly string[] {
  const links: string[] = [...(disk.links ?? [])];
  const model = (disk.model ?? '').trim().replaceAll(' ', '_');
  if (disk.serial !== undefined)
    links.push(`/dev/disk/by-id/${linkPrefix(disk)}${model === '' ? '' : `${model}_`}${disk.serial}`);
  if (disk.wwid !== undefined) links.push(`/dev/disk/by-id/wwn-${disk.wwid.replace(/^naa\./, '0x')}`);
  if (disk.busPath !== undefined) links.push(`/dev/disk/by-path/${disk.busPath}`);

  return links;
}

/** udev derives these links from what is on a disk, so they go when it is wiped or gets a new partition table. */
export function withoutContentLinks(definition: MachineDefinition, name: string): MachineDefinition {
  const isOfContent = (link: string): boolean => /^\/dev\/disk\/by-(?:part)?(?:label|uuid)\//.test(link);
  const disks = definition.disks.map((disk) =>
    disk.name === name && disk.links !== undefined
      ? { ...disk, links: disk.links.filter((link) => !isOfContent(link)) }
      : disk,
  );

  return { ...definition, disks };
}

function linkPrefix({ name, transport }: DiskDefinition): string {
  if (transport === 'virtio') return name.startsWith('sd') ? 'scsi-0QEMU_' : 'virtio-';
  return transport === 'nvme' || transport === 'usb' ? `${transport}-` : 'ata-';
}
