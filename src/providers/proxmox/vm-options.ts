/** Builds the Proxmox options that create a node's VM. */
import { counted } from '../../base/plural.ts';
import { dataDiskSlot } from '../../spec/data-disk.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { CardSettings, VirtualMachine, VmDataDisk } from '../../spec/virtual-machine.ts';
import { isoOptions } from './cd-drive.ts';
import { mappingsOf, pciOption } from './devices.ts';
import { ownedVmDescription, ICHOR_TAG } from './marker.ts';
import type { VmOptions } from './port.ts';
import { renderProperties } from './property-string.ts';

export const DEFAULTS = {
  cores: 2,
  sockets: 1,
  /** Talos does not start on the API's default, kvm64. `host` would restrict the VM to hosts with the same CPU. */
  cpu: 'x86-64-v2-AES',
  storage: 'local-lvm',
  isoStorage: 'local',
  bridge: 'vmbr0',
  scsihw: 'virtio-scsi-pci',
} as const;

const MIB = 2n ** 20n;
const GIB = 2n ** 30n;

export interface DesiredVm {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly vm: VirtualMachine;
  /** The boot volume: `local:iso/talos.iso`, or `local:import/talos.qcow2`. */
  readonly iso: string;
  readonly hasGuestAgent: boolean;
  /** SMBIOS UUID: without one the guest sees zeros. */
  readonly uuid: string;
}

export function vmOptions(desired: DesiredVm): VmOptions {
  const { cluster, node, vm, iso, uuid } = desired;
  const storage = vm.storage ?? DEFAULTS.storage;
  const address = firstAddress(cluster, node);
  const description = ownedVmDescription({ cluster: cluster.name, node: node.name });

  return {
    name: node.name,
    description,
    tags: [ICHOR_TAG, ...vm.tags].join(';'),
    ostype: 'l26',
    ...(vm.machine === 'i440fx' ? { machine: 'pc' } : { machine: 'q35' }),
    ...firmware(vm, storage),
    cpu: vm.cpu ?? DEFAULTS.cpu,
    cores: vm.cores ?? DEFAULTS.cores,
    sockets: vm.sockets ?? DEFAULTS.sockets,
    ...(vm.numa === undefined ? {} : { numa: flag(vm.numa) }),
    memory: mebibytes(vm.memoryBytes ?? 0n),
    balloon: mebibytes(vm.balloonBytes ?? 0n),
    scsihw: vm.scsihw ?? DEFAULTS.scsihw,
    scsi0: systemDisk(vm, iso),
    ...Object.fromEntries((vm.disks ?? []).map((disk, index) => [dataDiskSlot(index), dataDisk(vm, disk)])),
    ...(vm.tpm === true && { tpmstate0: tpmState(vm) }),
    ...Object.fromEntries((vm.hostpci ?? []).map((device, index) => [`hostpci${index}`, pciOption(device)])),
    ...Object.fromEntries((vm.usb ?? []).map((mapping, index) => [`usb${index}`, `mapping=${mapping}`])),
    // The q35 machine type allows one device per IDE channel, so use `ide0` and `ide2`, which work on every version.
    ...(vm.source !== 'qcow2' && isoOptions(description, 'ide0', iso)),
    ...(Object.keys(address).length > 0 && { ide2: `${storage}:cloudinit`, ...address }),
    net0: networkCard(node.identity.macs[0] ?? '', vm),
    ...Object.fromEntries((vm.nics ?? []).map((nic, index) => [`net${index + 1}`, networkCard(nic.mac, nic)])),
    // An empty disk falls through to the ISO; once Talos is installed the disk boots, so the order never has to change.
    boot: vm.source === 'qcow2' ? 'order=scsi0' : 'order=scsi0;ide0',
    smbios1: `uuid=${uuid}`,
    serial0: 'socket',
    agent: `enabled=${flag(vm.agent ?? desired.hasGuestAgent)}`,
    onboot: flag(vm.onboot ?? true),
    ...(vm.startup === undefined ? {} : { startup: vm.startup }),
    ...(vm.protection === undefined ? {} : { protection: flag(vm.protection) }),
    ...(vm.pool === undefined ? {} : { pool: vm.pool }),
  };
}

/** Allocates an empty disk, or a copy of the disk image `source`. The copy has the image's size until it is grown. */
export function systemDisk(vm: VirtualMachine, source: string, key = 'scsi0'): string {
  const isImport = vm.source === 'qcow2';
  return renderProperties(`${vm.storage ?? DEFAULTS.storage}:${isImport ? 0 : gibibytes(vm.diskBytes ?? 0n)}`, {
    'import-from': isImport ? source : undefined,
    ...diskOptions(vm, key),
  });
}

/** The disk's name in the file becomes its serial number, because its slot depends on what the CSI driver has attached. */
export function dataDisk(vm: VirtualMachine, { name, sizeBytes, storage, backup }: VmDataDisk, wwn?: string): string {
  return renderProperties(`${storage ?? vm.storage ?? DEFAULTS.storage}:${gibibytes(sizeBytes)}`, {
    ...diskOptions(vm, 'scsi'),
    serial: name,
    wwn,
    backup: backup === undefined ? undefined : flag(backup),
  });
}

function diskOptions({ scsihw }: VirtualMachine, key: string): Readonly<Record<string, string | number | undefined>> {
  return {
    discard: 'on',
    ssd: key.startsWith('virtio') ? undefined : 1,
    iothread: scsihw === 'virtio-scsi-single' && key.startsWith('scsi') ? 1 : undefined,
  };
}

/** Allocates the state volume for a TPM 2.0. Proxmox defaults to TPM 1.2, which Talos cannot use. */
export function tpmState({ storage = DEFAULTS.storage }: VirtualMachine): string {
  return `${storage}:1,version=v2.0`;
}

/** Describes a planned VM: `4 cores, 8 GiB, disk of 64 GiB on local-lvm, vmbr0, MAC 02:…`. */
export function describeVm({ identity }: NodeSpec, vm: VirtualMachine): string {
  const cores = (vm.cores ?? DEFAULTS.cores) * (vm.sockets ?? DEFAULTS.sockets);
  const memory = mebibytes(vm.memoryBytes ?? 0n);

  return [
    counted(cores, 'core'),
    memory % 1024 === 0 ? `${memory / 1024} GiB` : `${memory} MiB`,
    `disk of ${gibibytes(vm.diskBytes ?? 0n)} GiB on ${vm.storage ?? DEFAULTS.storage}`,
    ...(vm.disks ?? []).map(({ name, sizeBytes }) => `disk ${name} of ${gibibytes(sizeBytes)} GiB`),
    ...mappingsOf(vm).map(({ kind, id }) => `${kind.toUpperCase()} ${id}`),
    ...(vm.tpm === true ? ['TPM'] : []),
    describeCard(vm),
    `MAC ${identity.macs[0] ?? 'unknown'}`,
    ...(vm.nics ?? []).map((nic) => `card ${nic.mac} on ${describeCard(nic)}`),
  ].join(', ');
}

/** Pre-enrolled keys would enable Secure Boot with Microsoft's keys, which rejects Talos. Without them, a Talos image enrols its own. */
function firmware(vm: VirtualMachine, storage: string): VmOptions {
  if (vm.bios === 'seabios') return { bios: 'seabios' };
  return { bios: 'ovmf', efidisk0: renderProperties(`${storage}:1`, { efitype: '4m', 'pre-enrolled-keys': 0 }) };
}

/**
 * A nocloud image reads its address from Proxmox' cloud-init drive, so the VM has its final address from the first boot. The drive holds no
 * secret: the config is sent over the Talos API.
 */
export function firstAddress(cluster: Cluster, node: NodeSpec): VmOptions {
  if (node.platform !== 'nocloud' || node.address.kind !== 'static') return {};

  const { ip, prefix } = node.address;
  const gateway = node.gateway ?? cluster.network.gateway;
  const nameservers = node.nameservers.length > 0 ? node.nameservers : cluster.network.nameservers;
  const six = ip.includes(':') ? '6' : '';

  return {
    ipconfig0: renderProperties(`ip${six}=${ip}/${prefix}`, { [`gw${six}`]: gateway }),
    // If no nameservers are set, Proxmox uses the host's nameservers.
    ...(nameservers.length === 0 ? {} : { nameserver: nameservers.join(' ') }),
  };
}

export function networkCard(mac: string, { bridge = DEFAULTS.bridge, vlan, firewall, mtu }: CardSettings): string {
  return renderProperties(`virtio=${mac}`, {
    bridge,
    tag: vlan || undefined,
    firewall: firewall === true ? 1 : undefined,
    mtu,
  });
}

/** Describes a NIC for display, such as `vmbr1 VLAN 40 MTU 9000`. */
export function describeCard({ bridge = DEFAULTS.bridge, vlan = 0, mtu = 1 }: CardSettings): string {
  return `${bridge}${vlan === 0 ? '' : ` VLAN ${vlan}`}${mtu === 1 ? '' : ` MTU ${mtu}`}`;
}

/** Rounds up, since Proxmox takes memory in whole MiB and new disks in whole GiB. */
export function mebibytes(bytes: bigint): number {
  return Number((bytes + MIB - 1n) / MIB);
}

export function gibibytes(bytes: bigint): number {
  return Number((bytes + GIB - 1n) / GIB);
}

function flag(value: boolean): 0 | 1 {
  return value ? 1 : 0;
}
