/**
 * A simulated machine before anything is installed on it: its identity, hardware, the image that it boots and its network.
 */
import type { SchematicOverlay } from '../talos/schematic/schematic.ts';
import type { Partition } from './machine/disk-content.ts';

export interface DiskDefinition {
  /** The disk's kernel name, such as `sda`. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly transport: 'ata' | 'sata' | 'nvme' | 'virtio' | 'usb' | 'mmc' | 'sas' | 'iscsi';
  readonly model?: string;
  readonly serial?: string;
  readonly wwid?: string;
  readonly uuid?: string;
  readonly modalias?: string;
  readonly busPath?: string;
  readonly rotational?: boolean;
  readonly readonly?: boolean;
  readonly cdrom?: boolean;
  /** Extra symlinks below /dev/disk, besides those derived from the serial number and other ids. */
  readonly links?: readonly string[];
  /** The disk's content before the first boot. Absent for a blank disk. */
  readonly holds?: DiskHolding;
  /** The disk's partitions before the first boot, for existing volumes. `holds` replaces them. */
  readonly partitions?: readonly Partition[];
  /** How long after a boot Talos takes to probe the disk. If absent, probing ends before the machine is reachable. */
  readonly probeMs?: number;
}

/** Content that another system left on a disk. */
export type DiskHolding =
  /** `lvm` is a bare physical volume. `lvm-active` has a logical volume, which an installed Talos activates. */
  | { readonly kind: 'lvm' | 'lvm-active' | 'ceph' | 'zfs' | 'windows' | 'linux' | 'mbr' }
  /** An ISO image, by default that of Talos. While this disk is missing, the machine cannot boot its `media`. */
  | { readonly kind: 'iso'; readonly label?: string }
  /** A bootable Talos installation with `config` in STATE. Without a config, it boots into maintenance mode. */
  | { readonly kind: 'talos'; readonly talos?: string; readonly config?: string };

export interface LinkDefinition {
  /** The link's kernel name, such as `eth0` or `enp1s0`. */
  readonly name: string;
  readonly mac: string;
  /** False if the card reports no permanent address. */
  readonly hasPermanentMac?: boolean;
  readonly driver?: string;
  readonly busPath?: string;
  readonly altNames?: readonly string[];
  /** The vendor's and the product's id, such as `8086:15F3`. */
  readonly pciId?: string;
  readonly vendor?: string;
  readonly product?: string;
  /** False if no cable is plugged in. */
  readonly carrier?: boolean;
  readonly speedMbit?: number;
  /** The MTU that a hypervisor sets for the NIC. It is both the default and the maximum. */
  readonly mtu?: number;
}

/** An address that a link has without any machine config. It comes from DHCP, the platform or META (0xa). */
export interface InitialAddress {
  /** True if the address comes from META or a cloud-init drive. Its gateway then stays regardless of the config. */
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
  /** The image's Image Factory schematic id. Absent for a plain Talos release. */
  readonly schematic?: string;
  readonly kernelArgs?: readonly string[];
  readonly overlay?: SchematicOverlay;
  /** The content of files that its own extensions bring, by path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly extensions?: readonly string[];
  /** False if Secure Boot firmware refuses the image. Absent for a custom image, which is taken to be signed. */
  readonly isSigned?: boolean;
  /** Tells apart the images of one version on a disk with systemd-boot. With GRUB, 1 is slot B. */
  readonly entryIndex?: number;
  /** The arguments of its GRUB entry, if they came from the config. They replace `kernelArgs`. */
  readonly entryArgs?: readonly string[];
  /** A failed installer has written only a part of it, so it does not boot. */
  readonly isBroken?: true;
  /** META values of a boot medium. */
  readonly meta?: readonly { readonly key: number; readonly value: string }[];
}

/** A PCI device, and the files that exist once it works. */
export interface DeviceDefinition {
  /** The PCI address, such as `0000:c5:00.0`. */
  readonly address: string;
  /** The PCI ids are lower-case hexadecimal without `0x`. `classId` includes the subclass. */
  readonly vendorId: string;
  readonly productId: string;
  readonly classId: string;
  readonly driver: string;
  /** The extension that provides the driver or firmware. Absent if the base image suffices. */
  readonly extension?: string;
  /** The firmware file that the base image's driver needs from the extension. */
  readonly firmware?: string;
  /** True if the driver loads only when listed in `machine.kernel.modules`. */
  readonly isListedOnly?: boolean;
  /** Files below /dev, /proc or /run that exist once the device works. */
  readonly files?: readonly string[];
}

/** A boot source. With `network`, the machine sends DHCP requests to a real boot server. */
export type BootSource = 'disk' | 'media' | 'network';

/** A network that is connected to the machine's ports but not used by its first config. A later config can move the machine there. */
export interface NetworkDefinition {
  /** Absent for an untagged network. */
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
  /** The image on the machine's boot medium, if it has one. */
  readonly media?: BootImage;
  readonly bootOrder: readonly BootSource[];
  /** Its disk boots with systemd-boot, which shows the image of the next boot. So does one with Secure Boot; others boot with GRUB. */
  readonly hasSystemdBoot?: boolean;
  /** The firmware enforces Secure Boot, so it starts no unsigned image. */
  readonly hasSecureBoot?: boolean;
  /** If false, every reboot goes through the firmware. */
  readonly canKexec?: boolean;
  /** Arguments that a boot server adds to the image's own: `talos.config=…`. They are not stored on the disk. */
  readonly commandLine?: readonly string[];
  readonly addresses: readonly InitialAddress[];
  /** A DNS name that resolves to the machine's address. */
  readonly dnsName?: string;
  readonly networks?: readonly NetworkDefinition[];
  /** False if the VM has no device for the QEMU guest agent. */
  readonly hasGuestAgent?: boolean;
  /** True if the hypervisor exposes the CPU's virtualisation features to the guest. */
  readonly hasNestedVirtualization?: boolean;
  /** META values written before the first boot, by key (`0x0a`). */
  readonly meta?: Readonly<Record<string, string>>;
}
