/**
 * Generates machines that fit a spec: its MACs, UUIDs and serials, disks that match its selectors and hold its volumes, and the declared VM
 * hardware. Unspecified values are derived deterministically from the node's name.
 */
import type { Schematic } from '../talos/schematic/schematic.ts';
import type { DiskDefinition, InitialAddress, LinkDefinition, MachineDefinition } from './definition.ts';
import { devicesFor } from './devices.ts';
import { autoconfiguredIp } from '../spec/autoconfigured.ts';
import { metaNetworkOf, metaNetworkText } from '../spec/first-boot-network.ts';
import { isVirtual } from '../spec/is-virtual.ts';
import type { Cluster, DiskSelector, Feature, NodeSpec } from '../spec/model.ts';
import { diskPathOf } from '../talos/disk-path.ts';
import type { InstallTarget } from '../talos/effective/storage.ts';
import { seededBytes, seededUuid } from './seeded.ts';
import { declaredVolumes } from '../spec/node-volumes.ts';

export interface MachinesOptions {
  /** The content of each node's boot image. If absent, only the spec's explicit image settings are used. */
  readonly imageOf?: (node: NodeSpec) => NodeImage;
  /** The install disk in each node's rendered config, which a patch may set. */
  readonly installOf?: (node: NodeSpec) => InstallTarget | undefined;
  readonly seed?: string;
}

export interface NodeImage {
  readonly schematicId: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: readonly string[];
  readonly schematic?: Schematic;
}

const GIB = 2 ** 30;
const DEFAULT_DISK_BYTES = 256 * GIB;

/** One machine per node, with the node's name and boot image, powered off and with blank disks. */
export function machinesFor(cluster: Cluster, options: MachinesOptions = {}): readonly MachineDefinition[] {
  const seed = options.seed ?? cluster.name;
  return cluster.nodes.map((node, index) =>
    machineFor(cluster, withInstallTarget(node, options.installOf?.(node)), {
      index,
      seed,
      image: options.imageOf?.(node),
    }),
  );
}

function withInstallTarget(node: NodeSpec, target: InstallTarget | undefined): NodeSpec {
  const { wipe, device, disk } = node.install;
  if (target?.kind === 'path') return { ...node, install: { wipe, device: target.path } };
  if (target === undefined || target.kind === 'none' || (device ?? disk) !== undefined) return node;
  return { ...node, install: { wipe, disk: target.kind === 'selector' ? target.selector : { match: target.match } } };
}

interface MachineOptions {
  readonly index: number;
  readonly seed: string;
  readonly image: NodeImage | undefined;
}

function machineFor(cluster: Cluster, node: NodeSpec, place: MachineOptions): MachineDefinition {
  const { seed, image } = place;
  const schematic = image?.schematicId ?? node.image.schematic;
  const purpose = `${cluster.name}/${node.name}`;
  const isVm = isVirtual(node) || node.platform === 'nocloud';
  const links = linksFor(
    node,
    seed,
    purpose,
    isVm || node.image.kernelArgs.includes('net.ifnames=0') ? undefined : cardOfCni(cluster),
  );
  const addresses = [initialAddress(cluster, node, { ...place, mac: links[0]?.mac })];
  const machine: MachineDefinition = {
    name: node.name,
    uuid: node.identity.uuid ?? seededUuid(seed, `${purpose}/uuid`),
    serial: node.identity.serial ?? `SIM${hex(seed, `${purpose}/serial`, 5).toUpperCase()}`,
    manufacturer: isVm ? 'QEMU' : 'Simulated',
    productName: isVm ? 'Standard PC (Q35 + ICH9, 2009)' : 'Simulated machine',
    links,
    devices: devicesFor(node.hardware.concat(cluster.features.flatMap((feature) => hardwareOf(feature, node)))),
    ...(node.proxmox?.agent === false ? { hasGuestAgent: false } : {}),
    ...(node.proxmox?.cpu === 'host' ? { hasNestedVirtualization: true } : {}),
    disks: disksFor(node, isVm, { seed, purpose }),
    memoryBytes: Number(node.proxmox?.memoryBytes ?? 16 * GIB),
    cores: node.proxmox?.cores ?? 4,
    arch: node.image.arch,
    platform: node.platform,
    media: {
      talos: node.talos,
      ...(schematic === undefined ? {} : { schematic }),
      kernelArgs: image?.kernelArgs ?? node.image.kernelArgs,
      extensions: image?.extensions ?? node.image.extensions,
      ...(image?.schematic?.overlay && { overlay: image.schematic.overlay }),
      ...(node.meta && { meta: node.meta }),
    },
    bootOrder: ['disk', 'media'],
    addresses,
  };
  return node.platform === 'container' ? asContainer(machine, node) : machine;
}

/** A container runs the plain release, has no hardware, and gets its address from its runtime. */
function asContainer(machine: MachineDefinition, { talos, address }: NodeSpec): MachineDefinition {
  const ip = address.kind === 'dhcp' ? {} : { ip: address.ip };
  const addresses = machine.addresses.map((initial) => ({ ...initial, ...ip, kind: 'static' as const }));
  return { ...machine, devices: [], disks: [], media: { talos }, addresses };
}

/** The hardware that a feature implies for the node. */
function hardwareOf({ name, nodes }: Feature, node: NodeSpec): readonly string[] {
  if (!nodes.includes(node.name)) return [];
  return name === 'nvidia' ? ['nvidia-production'] : name === 'amd-gpu' || name === 'zfs' ? [name] : [];
}

/** The first network card that Cilium's `devices` names. */
function cardOfCni({ network: { cni }, bootstrap }: Cluster): string | undefined {
  const charts = [
    bootstrap?.releases.find(({ provides }) => provides === 'cni'),
    cni.kind === 'none' ? cni.install : undefined,
  ];
  const devices = charts.flatMap((chart) => chart?.values?.['devices']).filter((names) => typeof names === 'string');
  return devices
    .flatMap((names) => names.split(/[\s,]+/))
    .find((name) => /^en\w*\+?$/.test(name))
    ?.replace('+', '1');
}

function linksFor(node: NodeSpec, seed: string, purpose: string, defaultName = 'eth0'): readonly LinkDefinition[] {
  const named = node.links.filter(
    (link) =>
      link.mac !== undefined || (link.name !== undefined && link.bond === undefined && link.bridge === undefined),
  );
  const members = node.links
    .flatMap((link) => memberNames(link.bond))
    .concat(node.links.flatMap((link) => memberNames(link.bridge)));
  const macs = [
    ...new Set([...node.identity.macs, ...named.map((link) => link.mac).filter((mac) => mac !== undefined)]),
  ];
  const names = [
    ...new Set([
      ...(node.link === undefined ? [] : [node.link]),
      ...named.map((link) => link.name).filter((name) => name !== undefined),
      ...members,
      ...(metaNetworkOf(metaNetworkText(node))?.links ?? []).flatMap(({ name }) =>
        name.startsWith('enx') ? [] : name,
      ),
    ]),
  ].filter((name) => !name.includes('.') && !/^(bond|br|wg|dummy)\d*/.test(name));
  const count = Math.max(1, macs.length, names.length);
  return Array.from({ length: count }, (_, index) => {
    const byMac = named.find((link) => link.mac !== undefined && link.mac === macs[index])?.name;
    return {
      name: byMac ?? names[index] ?? (index === 0 ? defaultName : `eth${index}`),
      mac: macs[index] ?? inventedMac(seed, `${purpose}/mac/${index}`),
      driver: node.proxmox === undefined ? 'e1000e' : 'virtio_net',
      busPath: `0000:0${index + 1}:00.0`,
    };
  });
}

function memberNames(bondOrBridge: Readonly<Record<string, unknown>> | undefined): readonly string[] {
  const members = bondOrBridge?.['interfaces'] ?? bondOrBridge?.['links'];
  return Array.isArray(members) ? members.filter((name): name is string => typeof name === 'string') : [];
}

/** The machine's address before it has a config: its final address if the image or a reservation provides that, otherwise a DHCP lease. */
function initialAddress(
  cluster: Cluster,
  node: NodeSpec,
  { index, seed, mac = '' }: MachineOptions & { readonly mac: string | undefined },
): InitialAddress {
  const gateway = node.gateway ?? cluster.network.gateway;
  const withGateway = gateway === undefined ? {} : { gateway };
  const [base, bits] = (cluster.network.subnet ?? '10.0.0.0/24').split('/');
  const prefix = Number(bits ?? 24);
  if (node.address.kind === 'reserved') return { kind: 'dhcp', ip: node.address.ip, prefix, ...withGateway };
  const hasIdentity =
    node.identity.macs.length > 0 ||
    node.identity.uuid !== undefined ||
    node.identity.serial !== undefined ||
    node.identity.vmid !== undefined;
  if (node.address.kind === 'static' && !hasIdentity && metaNetworkText(node) === undefined)
    return { kind: 'static', ip: node.address.ip, prefix: node.address.prefix, ...withGateway };
  return {
    kind: 'dhcp',
    ip:
      autoconfiguredIp(cluster.network.subnet ?? '', mac) ??
      freeAddress(cluster, base ?? '10.0.0.0', prefix, { index, seed, image: undefined }),
    prefix,
    ...withGateway,
  };
}

/** Leases stay within a /22 around the known addresses, which is the range that a network scan covers. */
const LEASE_PREFIX = 22;

/** Picks an unused address near the ones in the spec. */
function freeAddress(cluster: Cluster, base: string, prefix: number, { index }: MachineOptions): string {
  const wanted = cluster.nodes.flatMap((node) => (node.address.kind === 'dhcp' ? [] : node.address.ip));
  const taken = new Set([cluster.network.gateway, cluster.network.vip, cluster.endpoint.host, ...wanted]);
  const size = 2 ** (32 - Math.max(prefix, LEASE_PREFIX));
  const near = ipv4ToNumber(prefix < LEASE_PREFIX ? (wanted[0] ?? base) : base);
  const start = near - (near % size);
  let skipped = 0;
  for (let offset = size - 6; offset > 0; offset -= 1) {
    const value = start + offset;
    const ip = [24, 16, 8, 0].map((shift) => Math.floor(value / 2 ** shift) % 256).join('.');
    if (taken.has(ip)) continue;
    if (skipped === index) return ip;
    skipped += 1;
  }
  return base;
}

function ipv4ToNumber(ip: string): number {
  let value = 0;
  for (const part of ip.split('.')) value = value * 256 + Number(part);
  return value;
}

interface DiskSeed {
  readonly seed: string;
  readonly purpose: string;
}

function disksFor(node: NodeSpec, isVm: boolean, place: DiskSeed): readonly DiskDefinition[] {
  const { device, disk = {} } = node.install;
  const selectors = [device === undefined ? disk : { name: device }];
  const system = diskFor(selectors[0] ?? {}, {
    isVm,
    bytes: Number(node.proxmox?.diskBytes ?? DEFAULT_DISK_BYTES),
    number: 0,
    ...place,
  });
  const disks: DiskDefinition[] = [system];
  for (const volume of declaredVolumes(node)) {
    if (volume.kind === 'system') continue;
    const bytes = Number(volume.maxSizeBytes ?? volume.minSizeBytes ?? BigInt(100 * GIB));
    const fits = disks.findIndex((disk) => matchesDiskSelector(disk, volume.disk));
    const found = disks[fits];
    if (found === undefined) {
      disks.push(diskFor(volume.disk, { isVm, bytes: bytes * 1.05 + GIB, number: disks.length, ...place }));
      selectors.push(volume.disk);
    } else
      disks[fits] = {
        ...found,
        sizeBytes: Math.ceil(sizeMatchingSelector(selectors[fits] ?? {}, found.sizeBytes + bytes)),
      };
  }
  return disks;
}

function matchesDiskSelector(disk: DiskDefinition, selector: DiskSelector): boolean {
  if (selector.serial !== undefined) return disk.serial === selector.serial;
  const path = pathIn(selector);
  if (path !== undefined) return `/dev/${disk.name}` === path || disk.links?.includes(path) === true;
  if (selector.model !== undefined) return disk.model === selector.model.replaceAll('*', '');
  if (selector.type !== undefined)
    return (
      disk.transport === transportOf(selector, false) || (selector.type === 'virtio' && disk.transport === 'virtio')
    );
  return (
    selector.match === undefined ||
    (selector.match.includes('nvme') ? disk.transport === 'nvme' : !selector.match.includes('!system_disk'))
  );
}

/** The device path or symlink that the selector names, if any. */
function pathIn({ name, match }: DiskSelector): string | undefined {
  return name ?? (match === undefined ? undefined : diskPathOf(match));
}

interface DiskRequirements extends DiskSeed {
  readonly isVm: boolean;
  readonly bytes: number;
  readonly number: number;
}

function diskFor(selector: DiskSelector, { isVm, bytes, number, seed, purpose }: DiskRequirements): DiskDefinition {
  const transport = transportOf(selector, isVm);
  const letter = 'abcdefgh'.charAt(number);
  const path = pathIn(selector);
  if (path?.startsWith('/dev/disk/by-id/scsi-0QEMU') === true) return virtioScsiDisk(`sd${letter}`, path, bytes);
  const isLink = path?.startsWith('/dev/disk/') === true;
  const name =
    (isLink ? undefined : path?.replace(/^\/dev\//, '')) ??
    (transport === 'nvme'
      ? `nvme${number}n1`
      : transport === 'virtio'
        ? `vd${letter}`
        : transport === 'mmc'
          ? `mmcblk${number}`
          : `sd${letter}`);
  const serial = valueMatchingGlob(selector.serial) ?? `S${hex(seed, `${purpose}/disk/${number}`, 5).toUpperCase()}`;
  return {
    name,
    transport,
    ...(isLink && path !== undefined ? { links: [path] } : {}),
    sizeBytes: Math.ceil(sizeMatchingSelector(selector, bytes)),
    model: valueMatchingGlob(selector.model) ?? (transport === 'virtio' ? 'QEMU HARDDISK' : 'SIMULATED SSD'),
    rotational: selector.type === 'hdd',
    ...(transport === 'virtio' && selector.serial === undefined ? {} : { serial }),
    wwid: valueMatchingGlob(selector.wwid) ?? `naa.5${hex(seed, `${purpose}/wwid/${number}`, 7)}0`,
    ...(selector.uuid === undefined ? {} : { uuid: selector.uuid }),
    ...(selector.modalias === undefined ? {} : { modalias: valueMatchingGlob(selector.modalias) ?? '' }),
    ...busPathOf(selector, transport, number),
  };
}

function virtioScsiDisk(name: string, link: string, bytes: number): DiskDefinition {
  return {
    name,
    transport: 'virtio',
    model: 'QEMU HARDDISK',
    rotational: true,
    links: [link],
    sizeBytes: Math.ceil(bytes),
  };
}

/** The legacy selector has no virtio type, so it can recognise a virtio disk only by its bus path. */
function busPathOf(selector: DiskSelector, transport: string, number: number): Pick<DiskDefinition, 'busPath'> {
  if (selector.busPath !== undefined) return { busPath: valueMatchingGlob(selector.busPath) ?? '' };
  return transport === 'virtio' ? { busPath: `/pci0000:00/0000:00:0${5 + number}.0/virtio${1 + number}` } : {};
}

function transportOf(selector: DiskSelector, isVm: boolean): DiskDefinition['transport'] {
  const quoted = /transport\s*==\s*["'](\w+)["']/.exec(selector.match ?? '')?.[1];
  if (quoted === 'nvme' || selector.type === 'nvme' || pathIn(selector)?.startsWith('/dev/nvme') === true)
    return 'nvme';
  if (quoted === 'virtio' || selector.type === 'virtio') return 'virtio';
  if (selector.type === 'sd') return 'mmc';
  return isVm && selector.type === undefined ? 'virtio' : 'ata';
}

/** A size that the selector's comparison accepts. */
function sizeMatchingSelector(selector: DiskSelector, bytes: number): number {
  const match = /^\s*(==|>=|<=|>|<)?\s*(.+)$/.exec(selector.size ?? '');
  const wanted = sizeOf(match?.[2]);
  if (wanted === undefined) return bytes;
  if (match?.[1] === undefined || match[1] === '==') return wanted;
  if (match[1].startsWith('>')) return Math.max(bytes, wanted * 1.1);
  return Math.min(bytes, match[1] === '<=' ? wanted : wanted * 0.9);
}

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
  K: 2 ** 10,
  M: 2 ** 20,
  G: GIB,
  T: 2 ** 40,
  KIB: 2 ** 10,
  MIB: 2 ** 20,
  GIB,
  TIB: 2 ** 40,
};

function sizeOf(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value === 'bigint') return Number(value);
  const match = typeof value === 'string' ? /^\s*([\d.]+)\s*([a-zA-Z]*)\s*$/.exec(value) : null;
  const unit = UNITS[(match?.[2] ?? '').toUpperCase()];
  return match === null || unit === undefined ? undefined : Number(match[1]) * unit;
}

/** Returns a value that matches the glob pattern. */
function valueMatchingGlob(pattern: string | undefined): string | undefined {
  return pattern?.replaceAll('*', '');
}

function hex(seed: string, purpose: string, bytes: number): string {
  return Buffer.from(seededBytes(seed, purpose, bytes)).toString('hex');
}

/** A locally administered MAC, which belongs to no vendor. */
function inventedMac(seed: string, purpose: string): string {
  const tail =
    Buffer.from(seededBytes(seed, purpose, 5))
      .toString('hex')
      .match(/../g) ?? [];
  return ['02', ...tail].join(':');
}
