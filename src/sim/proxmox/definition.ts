/** The initial state of a simulated Proxmox VE cluster. */
import type { BootImage, DeviceDefinition, InitialAddress } from '../definition.ts';

export interface ProxmoxDefinition {
  /** The address of the API. */
  readonly host: string;
  readonly port: number;
  /** The names of the hosts, which Proxmox calls nodes. */
  readonly nodes: readonly string[];
  readonly storages: readonly SimulatedStorage[];
  /** VMs that exist from the start. `isRunning` is for guests that are not simulated machines. */
  readonly machines?: readonly {
    readonly vmid: number;
    readonly node: string;
    readonly config: VmConfig;
    readonly isRunning?: boolean;
  }[];
  /** Privileges that no token has, for any path. */
  readonly lacks?: readonly string[];
  /** The Proxmox VE version. Defaults to 9.1. */
  readonly version?: string;
  /** True if the token's VM permissions are granted on a pool, and so cover only that pool's VMs. */
  readonly isPoolToken?: boolean;
  /** The memory of each host. Unlimited if absent. */
  readonly memoryBytes?: number;
  /** Resource mappings, and the hosts that have their devices. */
  readonly mappings?: readonly {
    readonly kind: 'pci' | 'usb';
    readonly id: string;
    readonly nodes: readonly string[];
  }[];
  /** Returns the PCI devices that the named VM gets through its resource mappings. */
  readonly devicesOf?: (name: string) => readonly DeviceDefinition[];
  /** Whether a NIC on this bridge and VLAN reaches the nodes' network. If absent, every NIC does. */
  readonly isConnected?: (bridge: string, tag: string | undefined) => boolean;
  /** The MTU of each bridge on the hosts. If absent, every bridge name and MTU is accepted. */
  readonly bridges?: Readonly<Record<string, number>>;
  /** Volumes whose deletion fails. */
  readonly stuckVolumes?: readonly string[];
  /** Task durations in simulated milliseconds. */
  readonly takesMs?: Partial<Readonly<Record<'create' | 'start' | 'download', number>>>;
  /** The Image Factory image at a URL, if any. */
  readonly isoAt: (url: string) => SimulatedIso | undefined;
  /** The address that the network's DHCP server leases to this MAC address. */
  readonly leaseOf: (mac: string) => InitialAddress;
}

export interface SimulatedStorage {
  readonly name: string;
  /** The content types that the storage accepts, such as `iso` and `images`. */
  readonly content: readonly string[];
}

export interface SimulatedIso {
  readonly sizeBytes: number;
  /** Absent if the file is not bootable, whatever its name suggests. */
  readonly boots?: BootImage & { readonly platform: string; readonly arch: 'amd64' | 'arm64' };
}

/** VM options as the API returns them: a flat map of strings. */
export type VmConfig = Readonly<Record<string, string>>;
