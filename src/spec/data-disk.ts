/**
 * How Talos finds a data disk of a Proxmox VM. In Proxmox the disk's serial number is its name, but Talos reports no serial for virtio-scsi.
 * The udev symlink contains the serial number on Proxmox VE 8, and the slot from VE 9 on (qemu-server DriveDevice.pm).
 */
import { createHash } from 'node:crypto';
import { diskFieldExpression } from '../talos/disk-field.ts';
import { diskPathExpression } from '../talos/disk-path.ts';
import type { DiskSelector } from './model.ts';
import type { VirtualMachine } from './virtual-machine.ts';

/** The slot of the disk at this index of `proxmox.disks`. `scsi0` is the system disk. */
export function dataDiskSlot(index: number): string {
  return `scsi${index + 1}`;
}

/** udev's link for a QEMU SCSI disk with this device id. */
export function qemuDiskLink(deviceId: string): string {
  return `/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_${deviceId}`;
}

/**
 * Derives a WWN from the disk name. The WWN identifies the disk if its usual slot is occupied, for example by a CSI volume. The leading 3
 * means "locally assigned".
 */
export function dataDiskWwn(name: string): string {
  return `0x3${createHash('sha256').update(name).digest('hex').slice(0, 15)}`;
}

/**
 * Returns the same CEL for every Proxmox version, so a host upgrade changes no machine config. The slot match requires an empty WWID, because
 * a disk with a WWN in that slot is a different disk.
 */
export function dataDiskExpression(name: string, index: number): string {
  return [
    diskFieldExpression('serial', name),
    diskPathExpression(qemuDiskLink(name)),
    diskFieldExpression('wwid', `naa.${dataDiskWwn(name).slice(2)}`),
    `${diskPathExpression(qemuDiskLink(`drive-${dataDiskSlot(index)}`))} && disk.wwid == ""`,
  ].join(' || ');
}

/** If `serial: NAME` names one of the VM's data disks, replaces it with a selector that Talos can evaluate. */
export function withDataDisk(selector: DiskSelector, { disks = [] }: VirtualMachine): DiskSelector {
  const { serial = '', match } = selector;
  const index = disks.findIndex(({ name }) => name === serial);
  return index < 0 || match !== undefined ? selector : { match: dataDiskExpression(serial, index) };
}
