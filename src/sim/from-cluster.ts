/**
 * Generates the machines on which a cluster file works: they have its MACs, UUIDs and serials, and the disks, cards and leases that each
 * rendered config counts on. Unspecified values are derived deterministically from the node's name.
 */
import { configOf } from '../render/configured.ts';
import { isVirtual } from '../spec/is-virtual.ts';
import type { Cluster, Feature, NodeSpec } from '../spec/model.ts';
import type { InstallTarget } from '../talos/effective/storage.ts';
import type { Schematic } from '../talos/schematic/schematic.ts';
import type { MachineDefinition } from './definition.ts';
import { devicesFor } from './devices.ts';
import { fitAddresses } from './fit/addresses.ts';
import { cardNeeds, cardOfCni } from './fit/card-needs.ts';
import { fitCards } from './fit/cards.ts';
import { diskNeeds, GIB } from './fit/disk-needs.ts';
import { fitDisks } from './fit/disks.ts';
import { readDesiredNetwork } from './machine/config-network.ts';
import { seededHex, seededUuid } from './seeded.ts';
import { hasPlainLinkNames } from '../catalog/platforms.ts';

export interface MachinesOptions {
  /** The content of each node's boot image. If absent, only the spec's explicit image settings are used. */
  readonly imageOf?: (node: NodeSpec) => NodeImage;
  /** Replaces the install disk of a node's rendered config. */
  readonly installOf?: (node: NodeSpec) => InstallTarget | undefined;
  readonly seed?: string;
  /** Called for each selector that the simulator cannot build a device for. The machine then lacks that device. */
  readonly onMissing?: (device: MissingDevice) => void;
}

export interface MissingDevice {
  readonly node: string;
  readonly kind: 'disk' | 'volume' | 'network card';
  /** The selector, as a CEL expression. */
  readonly selector: string;
}

export interface NodeImage {
  readonly schematicId: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: readonly string[];
  readonly schematic?: Schematic;
}

const DEFAULT_DISK_BYTES = 256 * GIB;

/** One machine per node, with the node's name and boot image, powered off and with blank disks. */
export function machinesFor(cluster: Cluster, options: MachinesOptions = {}): readonly MachineDefinition[] {
  return cluster.nodes.map((node) => machineFor(cluster, node, options));
}

interface FitOptions extends MachinesOptions {
  readonly isVm: boolean;
  readonly hex: (purpose: string, bytes: number) => string;
}

function fitToConfig(
  cluster: Cluster,
  node: NodeSpec,
  { isVm, hex, installOf, onMissing }: FitOptions,
): Pick<MachineDefinition, 'disks' | 'links' | 'addresses'> {
  const config = configOf(cluster, node);
  const documents = config?.documents?.() ?? [];
  const network = readDesiredNetwork(
    documents.find((document) => document['kind'] === undefined),
    documents,
  );
  const install = installOf?.(node) ?? config?.install ?? { kind: 'none' };
  const systemBytes = Number(node.proxmox?.diskBytes ?? DEFAULT_DISK_BYTES);
  const disks = fitDisks(diskNeeds(install, documents), { isVm, hex, systemBytes });
  const hasPlainNames = hasPlainLinkNames(node.platform) || node.image.kernelArgs.includes('net.ifnames=0');
  const cards = fitCards(cardNeeds(node, network), {
    firstName: (hasPlainNames ? undefined : cardOfCni(cluster)) ?? 'eth0',
    driver: node.proxmox === undefined ? 'e1000e' : 'virtio_net',
    hex,
  });

  // A container has no hardware, and a VM that Ichor creates has what the file gives it.
  if (node.platform !== 'container' && node.proxmox?.api === undefined) {
    for (const { use, selector } of disks.unmet)
      onMissing?.({ node: node.name, kind: use === 'existing' ? 'volume' : 'disk', selector });
    for (const selector of new Set(cards.unmet.map(({ match }) => match)))
      onMissing?.({ node: node.name, kind: 'network card', selector });
  }

  const filters = [config?.nodeSubnets ?? [], config?.etcdSubnets ?? []];
  const addresses = fitAddresses({ cluster, node, network, filters, cards: cards.devices });
  return { disks: disks.devices, links: cards.devices, addresses };
}

function machineFor(cluster: Cluster, node: NodeSpec, options: MachinesOptions): MachineDefinition {
  const { seed = cluster.name } = options;
  const image = options.imageOf?.(node);
  const schematic = image?.schematicId ?? node.image.schematic;
  const purpose = `${cluster.name}/${node.name}`;
  const hex = (part: string, bytes: number): string => seededHex(seed, `${purpose}/${part}`, bytes);
  const isVm = isVirtual(node) || node.platform === 'nocloud';
  const machine: MachineDefinition = {
    name: node.name,
    uuid: node.identity.uuid ?? seededUuid(seed, `${purpose}/uuid`),
    serial: node.identity.serial ?? `SIM${hex('serial', 5).toUpperCase()}`,
    manufacturer: isVm ? 'QEMU' : 'Simulated',
    productName: isVm ? 'Standard PC (Q35 + ICH9, 2009)' : 'Simulated machine',
    ...fitToConfig(cluster, node, { ...options, isVm, hex }),
    devices: devicesFor(node.hardware.concat(cluster.features.flatMap((feature) => hardwareOf(feature, node)))),
    hasGuestAgent: node.proxmox?.agent === false ? false : undefined,
    hasNestedVirtualization: node.proxmox?.cpu === 'host' ? true : undefined,
    memoryBytes: Number(node.proxmox?.memoryBytes ?? 16 * GIB),
    cores: node.proxmox?.cores ?? 4,
    arch: node.image.arch,
    platform: node.platform,
    media: {
      talos: node.talos,
      schematic,
      kernelArgs: image?.kernelArgs ?? node.image.kernelArgs,
      extensions: image?.extensions ?? node.image.extensions,
      overlay: image?.schematic?.overlay,
      meta: node.meta,
    },
    bootOrder: ['disk', 'media'],
    hasSecureBoot: asksForSecureBoot(cluster, node) || undefined,
    dnsName: node.dnsName,
  };

  return node.platform === 'container' ? asContainer(machine, node) : machine;
}

function asksForSecureBoot(cluster: Cluster, node: NodeSpec): boolean {
  const installer = configOf(cluster, node)?.installer ?? node.image.installer ?? '';
  return node.image.secureboot || installer.includes('installer-secureboot/');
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
