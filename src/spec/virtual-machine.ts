/** A node's virtual machine, in Proxmox VE terms. Ichor creates the VM if `api` is set; otherwise this only describes an existing VM. */
import type { SecretReference } from './model.ts';

export interface CardSettings {
  readonly bridge?: string;
  /** The card's VLAN tag. 0 means untagged. */
  readonly vlan?: number;
  readonly firewall?: boolean;
  /** The card's MTU. The special value 1 makes the card inherit the bridge's MTU. */
  readonly mtu?: number;
}

export interface VmNic extends CardSettings {
  readonly mac: string;
  /** True if the file sets no MAC address. An existing card then keeps its MAC. */
  readonly isMacDerived: boolean;
}

/** The inherited `CardSettings` apply to the card that has the node's address. */
export interface VirtualMachine extends CardSettings {
  readonly api?: ProxmoxApi;
  /** The Proxmox host ("node") on which the VM is created. The VM may have migrated since. */
  readonly host?: string;
  /** The candidates from which Ichor chooses `host`. */
  readonly hosts?: readonly string[];
  readonly vmid?: number;
  readonly cores?: number;
  readonly sockets?: number;
  /** The CPU type, such as `host` or `x86-64-v2-AES`. */
  readonly cpu?: string;
  readonly numa?: boolean;
  readonly memoryBytes?: bigint;
  readonly balloonBytes?: bigint;
  readonly diskBytes?: bigint;
  /** True if the VM has disks besides the system disk. */
  readonly hasMoreDisks: boolean;
  readonly disks?: readonly VmDataDisk[];
  /** If absent, the VM's PCI devices are left unchanged. */
  readonly hostpci?: readonly VmPciDevice[];
  /** Names of USB mappings. If absent, the VM's USB devices are left unchanged. */
  readonly usb?: readonly string[];
  readonly tpm?: boolean;
  /** The startup order and delays in Proxmox syntax, such as `order=2,up=30`. */
  readonly startup?: string;
  /** Entries of `disks` and `hostpci` that Ichor cannot apply, each with the reason. */
  readonly ignored?: readonly { readonly key: 'disks' | 'hostpci'; readonly why: string }[];
  /** Memory reserved for the host, which no guest may use. */
  readonly hostReserveBytes?: bigint;
  readonly source?: 'iso' | 'qcow2';
  readonly storage?: string;
  readonly isoStorage?: string;
  /** Additional network cards, apart from the card with the node's address. If absent, the VM's other cards are left unchanged. */
  readonly nics?: readonly VmNic[];
  readonly machine?: 'q35' | 'i440fx';
  readonly bios?: 'seabios' | 'ovmf';
  readonly scsihw?: string;
  /** Whether the VM has the guest agent device. Defaults to true if the image has qemu-guest-agent. */
  readonly agent?: boolean;
  readonly onboot?: boolean;
  readonly protection?: boolean;
  readonly pool?: string;
  readonly tags: readonly string[];
}

export interface VmDataDisk {
  /** The disk's name, which is also its serial number in Proxmox. See `data-disk.ts` for how Talos finds the disk. */
  readonly name: string;
  readonly sizeBytes: bigint;
  readonly storage?: string;
  readonly backup?: boolean;
}

export interface VmPciDevice {
  readonly mapping: string;
  /** Options with their Proxmox names, such as `{ pcie: '1' }`. */
  readonly options: Readonly<Record<string, string>>;
}

/** The address and credentials of a Proxmox API. Any host of a Proxmox cluster can serve the whole cluster. */
export interface ProxmoxApi {
  readonly host: string;
  readonly port: number;
  /** `USER@REALM!NAME=SECRET`, or only the secret if `tokenId` is set. */
  readonly token?: SecretReference;
  readonly tokenId?: string;
  /** Pins the server certificate by its SHA-256, in lower-case hexadecimal without colons. */
  readonly fingerprint?: string;
  /** The CA file, resolved against the cluster file's folder. Without `ca` and `fingerprint`, the system's CAs are used. */
  readonly ca?: string;
}

/** udev's name for the disk `scsi0` of a Proxmox VM. Unlike `/dev/sda` it does not depend on the order in which disks are found. */
export const SYSTEM_DISK_LINK = '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0';

export const PROXMOX_PORT = 8006;
