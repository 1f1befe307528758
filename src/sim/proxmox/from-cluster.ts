/** Builds the Proxmox clusters for a spec, with the storages that it names. The VMs that Ichor is to create do not exist yet. */
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { ProxmoxApi, VirtualMachine } from '../../spec/virtual-machine.ts';
import type { MachineDefinition } from '../definition.ts';
import { machinesFor, type MachinesOptions, type NodeImage } from '../from-cluster.ts';
import type { ProxmoxDefinition, SimulatedIso, SimulatedStorage } from './definition.ts';
import type { PulledImage } from '../machine/turn.ts';

export interface SimulatedClusterOptions extends MachinesOptions {
  readonly imageOf: (node: NodeSpec) => NodeImage;
  /** The Image Factory URL of the node's ISO. */
  readonly isoOf: (node: NodeSpec) => string;
  /** Whether the factory has the image. If absent, every image exists. */
  readonly hasImage?: (url: string) => boolean;
  /** Resolves an image that was added to the cluster file after startup, by pulling the installer that has the same schematic. */
  readonly pull?: (reference: string) => PulledImage;
}

export interface SimulatedInfrastructure {
  /** The machines that exist and are powered on from the start. */
  readonly machines: readonly MachineDefinition[];
  readonly proxmox: readonly ProxmoxDefinition[];
}

export function simulatedInfrastructure(cluster: Cluster, options: SimulatedClusterOptions): SimulatedInfrastructure {
  const definitions = machinesFor(cluster, options);
  const managedVms = cluster.nodes.flatMap((node): readonly ManagedVm[] => {
    const api = node.proxmox?.api;
    return node.proxmox === undefined || api === undefined ? [] : [{ node, vm: node.proxmox, api }];
  });
  const names = new Set(managedVms.map(({ node }) => node.name));
  const apisByAddress = new Map(managedVms.map((one) => [`${one.api.host} ${one.api.port}`, one.api]));

  return {
    machines: definitions.filter(({ name }) => !names.has(name)),
    proxmox: [...apisByAddress.values()].map((api) =>
      proxmoxAt(
        api,
        managedVms.filter((one) => one.api.host === api.host && one.api.port === api.port),
        { definitions, options },
      ),
    ),
  };
}

interface ManagedVm {
  readonly node: NodeSpec;
  readonly vm: VirtualMachine;
  readonly api: ProxmoxApi;
}

interface ProxmoxEnvironment {
  readonly definitions: readonly MachineDefinition[];
  readonly options: SimulatedClusterOptions;
}

function proxmoxAt(
  { host, port }: ProxmoxApi,
  managedVms: readonly ManagedVm[],
  { definitions, options }: ProxmoxEnvironment,
): ProxmoxDefinition {
  const isos = new Map(managedVms.map(({ node }) => [options.isoOf(node), isoFor(node, options)]));
  const leases = new Map(
    definitions.flatMap(({ links, addresses }) => links.map(({ mac }) => [mac, addresses[0]] as const)),
  );
  const nodes = [...new Set(managedVms.flatMap(({ vm }) => vm.hosts ?? vm.host ?? []))];

  return {
    host,
    port,
    nodes,
    mappings: managedVms.flatMap(({ vm: { hostpci = [], usb = [] } }) => [
      ...hostpci.map(({ mapping: id }) => ({ kind: 'pci' as const, id, nodes })),
      ...usb.map((id) => ({ kind: 'usb' as const, id, nodes })),
    ]),
    devicesOf: (name) => definitions.find((machine) => machine.name === name)?.devices ?? [],
    storages: storagesFor(managedVms.map(({ vm }) => vm)),
    isoAt: (url) =>
      options.hasImage?.(url) === false ? undefined : (isos.get(url) ?? resolveIsoAddedLater(url, options)),
    leaseOf: (mac) => leases.get(mac) ?? { kind: 'dhcp', ip: '169.254.1.1', prefix: 16 },
  };
}

/** The approximate size of a Talos ISO. */
const ISO_BYTES = 300_000_000;

function isoFor(node: NodeSpec, { imageOf, isoOf }: SimulatedClusterOptions): SimulatedIso {
  const { schematicId, extensions, kernelArgs } = imageOf(node);
  // META values change the schematic id, and a node installed from a disk image keeps reporting that id.
  const own = node.meta && { meta: node.meta, schematic: isoOf(node).split('/').at(-3) ?? '' };

  return {
    sizeBytes: ISO_BYTES,
    boots: {
      talos: node.talos,
      schematic: schematicId,
      ...own,
      extensions,
      kernelArgs,
      isSigned: isoOf(node).includes('-secureboot.'),
      platform: node.platform,
      arch: node.image.arch,
    },
  };
}

function resolveIsoAddedLater(url: string, { pull }: SimulatedClusterOptions): SimulatedIso | undefined {
  const [, host, schematic, talos, platform, arch] =
    /\/\/([^/]+)\/image\/(\w{64})\/(v[^/]+)\/([a-z-]+)-(amd64|arm64)\b/.exec(url) ?? [];
  if (schematic === undefined || talos === undefined || platform === undefined) return undefined;

  const pulled = pull?.(`${host}/installer/${schematic}:${talos}`);
  if (pulled?.kind !== 'there') return undefined;

  return {
    sizeBytes: ISO_BYTES,
    boots: { ...pulled.content, talos, schematic, platform, arch: arch === 'arm64' ? arch : 'amd64' },
  };
}

/** Proxmox's default storages plus those named in the spec. Each allows the content types that the spec needs. */
function storagesFor(machines: readonly VirtualMachine[]): readonly SimulatedStorage[] {
  const storages = new Map<string, Set<string>>([
    ['local', new Set(['iso', 'vztmpl', 'backup'])],
    ['local-lvm', new Set(['images', 'rootdir'])],
  ]);
  const want = (name: string | undefined, content: string): void => {
    if (name !== undefined) storages.set(name, new Set([...(storages.get(name) ?? []), content]));
  };

  for (const { storage, isoStorage = 'local', source, disks = [] } of machines) {
    for (const disk of disks) want(disk.storage, 'images');
    want(storage, 'images');
    want(isoStorage, source === 'qcow2' ? 'import' : 'iso');
  }

  return [...storages].map(([name, content]) => ({ name, content: [...content] }));
}
