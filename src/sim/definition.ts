/**
 * A simulated machine before anything is installed on it: its identity, hardware, the image that it boots and its network.
 */
import type { SchematicOverlay } from '../talos/schematic/schematic.ts';

export interface DiskDefinition {
  /** Kernel name, `sda`. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly transport: 'ata' | 'sata' | 'nvme' | 'virtio' | 'usb' | 'mmc' | 'sas';
  readonly model?: string;
  readonly serial?: string;
  readonly wwid?: string;
  readonly uuid?: string;
  readonly modalias?: string;
  readonly busPath?: string;
  readonly rotational?: boolean;
  readonly readonly?: boolean;
  readonly cdrom?: boolean;
  /** Names below /dev/disk besides those that follow from its serial number and the like. */
  readonly links?: readonly string[];
  /** Its content before the machine is first switched on; absent: it is blank. */
  readonly holds?: DiskHolding;
  /** Time after a boot until Talos has read its content; absent: it is read before the machine can be reached. */
  readonly probeMs?: number;
}

/** Content that another system left on a disk. */
export type DiskHolding =
  | { readonly kind: 'lvm' | 'ceph' | 'zfs' | 'windows' | 'linux' | 'mbr' }
  /** The machine boots from it. `config` is in its STATE; without one it comes up in maintenance, but installed. */
  | { readonly kind: 'talos'; readonly talos?: string; readonly config?: string };

export interface LinkDefinition {
  /** Kernel name, `eth0` or `enp1s0`. */
  readonly name: string;
  readonly mac: string;
  readonly driver?: string;
  readonly busPath?: string;
  /** False: no cable. */
  readonly carrier?: boolean;
  readonly speedMbit?: number;
  /** The MTU that a hypervisor gives the card: its default, and its maximum. */
  readonly mtu?: number;
}

/** An address that a link has without any machine config: a lease, or one from the platform or META (0xa). */
export interface InitialAddress {
  /** From META or a cloud-init drive: its gateway stays, whatever the config says. */
  readonly isOfPlatform?: boolean;
  readonly link?: string;
  readonly kind: 'dhcp' | 'static';
  readonly ip: string;
  readonly prefix: number;
  readonly gateway?: string;
}

/** An image that can be booted: ISO, network boot, or a disk image. */
export interface BootImage {
  readonly talos: string;
  /** Id of Image Factory's schematic that the image carries; absent for the plain release. */
  readonly schematic?: string;
  readonly kernelArgs?: readonly string[];
  readonly overlay?: SchematicOverlay;
  readonly extensions?: readonly string[];
  /** META values of a boot medium. */
  readonly meta?: readonly { readonly key: number; readonly value: string }[];
}

/** A PCI device, and the files that exist once it works. */
export interface DeviceDefinition {
  /** `0000:c5:00.0` */
  readonly address: string;
  /** Lower-case hexadecimal without `0x`; class with subclass. */
  readonly vendorId: string;
  readonly productId: string;
  readonly classId: string;
  readonly driver: string;
  /** The extension with the driver, or its firmware. Absent: the base image has everything that it needs. */
  readonly extension?: string;
  /** The base image has the driver, which asks for this file of the extension. */
  readonly firmware?: string;
  /** Nothing but `machine.kernel.modules` loads its driver. */
  readonly isListedOnly?: boolean;
  /** Files below /dev, /proc or /run that show it at work. */
  readonly files?: readonly string[];
}

/** `network`: a real boot server is asked by DHCP. */
export type BootSource = 'disk' | 'media' | 'network';

/** A network that reaches the machine's ports besides those of its first config, so that the machine can be moved to it. */
export interface NetworkDefinition {
  /** Absent: without a tag. */
  readonly vlan?: number;
  readonly subnet: string;
  readonly gateway?: string;
}

export interface MachineDefinition {
  readonly name: string;
  readonly uuid: string;
  readonly serial: string;
  readonly manufacturer?: string;
  readonly productName?: string;
  readonly links: readonly LinkDefinition[];
  readonly devices?: readonly DeviceDefinition[];
  readonly disks: readonly DiskDefinition[];
  readonly memoryBytes: number;
  readonly cores: number;
  readonly arch: 'amd64' | 'arm64';
  /** Talos' platform: metal, nocloud, … */
  readonly platform: string;
  /** What the machine boots when its disk does not; absent: nothing to boot. */
  readonly media?: BootImage;
  readonly bootOrder: readonly BootSource[];
  /** False: its reboots go through the firmware. */
  readonly canKexec?: boolean;
  /** Arguments that a boot server adds to the image's own: `talos.config=…`. They are not stored on the disk. */
  readonly commandLine?: readonly string[];
  readonly addresses: readonly InitialAddress[];
  readonly networks?: readonly NetworkDefinition[];
  /** False: the virtual machine has no device for its guest agent. */
  readonly hasGuestAgent?: boolean;
  /** The hypervisor gives its processor's own virtualisation on. */
  readonly hasNestedVirtualization?: boolean;
  /** META values written before the first boot, by key (`0x0a`). */
  readonly meta?: Readonly<Record<string, string>>;
}
