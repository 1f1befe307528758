/**
 * The virtual machine that carries a node, in Proxmox VE's own words. With `api` it is Ichor's to make; without, it was made by other
 * means and is only described.
 */
import type { SecretReference } from './model.ts';

export interface CardSettings {
  readonly bridge?: string;
  /** 0: without a tag. */
  readonly vlan?: number;
  readonly firewall?: boolean;
  /** 1: that of the bridge. */
  readonly mtu?: number;
}

export interface VmNic extends CardSettings {
  readonly mac: string;
  /** The file names no MAC address, so an existing card keeps its own. */
  readonly isMacDerived: boolean;
}

/** Its own card settings are those of the card that has the node's address. */
export interface VirtualMachine extends CardSettings {
  readonly api?: ProxmoxApi;
  /** The Proxmox host (its "node") on which it is made. It may have moved since. */
  readonly host?: string;
  /** The hosts that the file lets Ichor choose `host` from. */
  readonly hosts?: readonly string[];
  readonly vmid?: number;
  readonly cores?: number;
  readonly sockets?: number;
  /** `host`, `x86-64-v2-AES` … */
  readonly cpu?: string;
  readonly numa?: boolean;
  readonly memoryBytes?: bigint;
  readonly balloonBytes?: bigint;
  readonly diskBytes?: bigint;
  /** Has disks besides the one that `diskBytes` is of. */
  readonly hasMoreDisks: boolean;
  readonly disks?: readonly VmDataDisk[];
  /** Absent: the VM's devices are left as they are. */
  readonly hostpci?: readonly VmPciDevice[];
  /** Names of USB mappings. Absent as above. */
  readonly usb?: readonly string[];
  readonly tpm?: boolean;
  /** `order=2,up=30` */
  readonly startup?: string;
  /** Entries of `disks` and `hostpci` that Ichor cannot act on, in words. */
  readonly ignored?: readonly { readonly key: 'disks' | 'hostpci'; readonly why: string }[];
  /** Memory of the host that no guest may be given. */
  readonly hostReserveBytes?: bigint;
  readonly source?: 'iso' | 'qcow2';
  readonly storage?: string;
  readonly isoStorage?: string;
  /** Network cards besides the one that has the node's address. Absent: the VM's other cards are left as they are. */
  readonly nics?: readonly VmNic[];
  readonly machine?: 'q35' | 'i440fx';
  readonly bios?: 'seabios' | 'ovmf';
  readonly scsihw?: string;
  /** Absent: as the image has qemu-guest-agent or not. */
  readonly agent?: boolean;
  readonly onboot?: boolean;
  readonly protection?: boolean;
  readonly pool?: string;
  readonly tags: readonly string[];
}

export interface VmDataDisk {
  /** Also its serial number in Proxmox. `data-disk.ts` says how Talos finds it. */
  readonly name: string;
  readonly sizeBytes: bigint;
  readonly storage?: string;
  readonly backup?: boolean;
}

export interface VmPciDevice {
  readonly mapping: string;
  /** By Proxmox' names: `{ pcie: '1' }`. */
  readonly options: Readonly<Record<string, string>>;
}

/** Where a Proxmox API is, and how one gets in. Any host of a Proxmox cluster answers for all. */
export interface ProxmoxApi {
  readonly host: string;
  readonly port: number;
  /** `USER@REALM!NAME=SECRET`, or the secret alone where `tokenId` names the rest. */
  readonly token?: SecretReference;
  readonly tokenId?: string;
  /** SHA-256 of the certificate, lower-case hexadecimal without colons: only that one is taken. */
  readonly fingerprint?: string;
  /** File with the authority that signed it, as seen from where the cluster file was named; the system's own when both are absent. */
  readonly ca?: string;
}

/** udev's name for the disk `scsi0` of a Proxmox VM. Unlike `/dev/sda` it does not depend on the order in which disks are found. */
export const SYSTEM_DISK_LINK = '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0';

export const PROXMOX_PORT = 8006;
