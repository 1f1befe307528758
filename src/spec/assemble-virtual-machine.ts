/** Converts a node's `proxmox` key to the model, with sizes in bytes and the API URL parsed. */
import { withoutUndefined } from '../base/record.ts';
import { derivedMac } from './made-identity.ts';
import type { NodeSpec } from './model.ts';
import type { NodeInput } from './schema/node.ts';
import { resolveRelativeToFile, parseSecretReference } from './secret-reference.ts';
import { parseSize } from './size.ts';
import {
  PROXMOX_PORT,
  type ProxmoxApi,
  type VirtualMachine,
  type VmDataDisk,
  type VmNic,
  type VmPciDevice,
} from './virtual-machine.ts';

type ProxmoxInput = NonNullable<NodeInput['proxmox']>;

interface VmOwner {
  readonly cluster: string;
  /** The node's MAC addresses: the first is for the first card, and the others are for `nics`. */
  readonly macs: readonly string[];
}

export function virtualMachineOf(written: ProxmoxInput, file: string, owner: VmOwner): VirtualMachine {
  const { url, token, tokenId, fingerprint, ca, ...settings } = written;
  const { node, memory, balloon, disk, hostReserve, disks = [], hostpci, nics, tags = [], ...rest } = settings;
  const api = url === undefined ? undefined : apiOf({ url, token, tokenId, fingerprint, ca }, file);
  const devices = hostpci?.map(pciDeviceOf);
  const ignored = [
    ...disks.flatMap(ignoredDiskMessages).map((why) => ({ key: 'disks' as const, why })),
    ...(devices ?? []).flatMap((device) => (device === undefined ? { key: 'hostpci' as const, why: RAW_DEVICE } : [])),
  ];

  return {
    ...withoutUndefined(rest),
    ...withoutUndefined({
      api,
      ...(typeof node === 'string' ? { host: node } : { host: node?.[0], hosts: node }),
      memoryBytes: sizeOf(memory),
      balloonBytes: sizeOf(balloon),
      diskBytes: sizeOf(disk),
      hostReserveBytes: sizeOf(hostReserve),
      disks: disks.length === 0 ? undefined : disks.flatMap(dataDiskOf),
      hostpci: devices?.filter((device) => device !== undefined),
      nics: nics?.map(({ mac, ...card }, index): VmNic => {
        const named = mac?.toLowerCase().replaceAll('-', ':') ?? owner.macs[index + 1];
        const derived = derivedMac(owner.cluster, written.vmid ?? 0, index + 1);
        return { ...withoutUndefined(card), mac: named ?? derived, isMacDerived: named === undefined };
      }),
      ignored: ignored.length === 0 ? undefined : ignored,
    }),
    hasMoreDisks: disks.length > 0,
    tags,
  };
}

/**
 * Chooses a host for each VM that lists several hosts. The choice depends on the VM id, so adding or removing a node moves no other VM.
 * Control planes prefer the host with the fewest control planes.
 */
export function spreadOverHosts(nodes: readonly NodeSpec[]): readonly NodeSpec[] {
  const placed = nodes.filter(({ proxmox }) => proxmox?.hosts === undefined);
  const free = nodes.filter((node) => !placed.includes(node));
  if (free.length === 0) return nodes;

  for (const node of free.toSorted((left, right) => (left.proxmox?.vmid ?? 0) - (right.proxmox?.vmid ?? 0))) {
    if (node.proxmox === undefined) continue;

    const { hosts = [], vmid = 0 } = node.proxmox;
    const count = (host: string): number =>
      node.role === 'worker'
        ? 0
        : placed.filter(({ role, proxmox }) => role === node.role && proxmox?.host === host).length;
    const order = [...hosts.slice(vmid % hosts.length), ...hosts];
    const [host = ''] = order.toSorted((left, right) => count(left) - count(right));
    placed.push({ ...node, proxmox: { ...node.proxmox, host } });
  }

  return nodes.map((node) => placed.find(({ name }) => name === node.name) ?? node);
}

type DiskInput = NonNullable<ProxmoxInput['disks']>[number];

function dataDiskOf({ name, size, storage, backup }: DiskInput, index: number): readonly VmDataDisk[] {
  const sizeBytes = sizeOf(size);
  return sizeBytes === undefined
    ? []
    : [{ name: name ?? `data${index + 1}`, sizeBytes, ...withoutUndefined({ storage, backup }) }];
}

function ignoredDiskMessages(disk: DiskInput, index: number): readonly string[] {
  if (disk.size === undefined) return [`disk ${index + 1} has no \`size\`, and is not created`];
  const unknown = Object.keys(disk).filter((key) => !['name', 'size', 'storage', 'backup'].includes(key));
  return unknown.map((key) => `\`${key}\` of disk ${index + 1} has no effect`);
}

const RAW_DEVICE =
  'Proxmox does not let an API token pass through a PCI device by its address, so the VM does not get it';

/** Returns undefined for a device given by PCI address. A string is a mapping name, or Proxmox syntax such as `mapping=gpu,pcie=1`. */
function pciDeviceOf(written: NonNullable<ProxmoxInput['hostpci']>[number]): VmPciDevice | undefined {
  const entries =
    typeof written === 'string'
      ? written.split(',').map((word) => (word.includes('=') ? word.split('=') : ['mapping', word]))
      : Object.entries(written).map(([key, value]) => [
          key,
          String(typeof value === 'boolean' ? Number(value) : value),
        ]);
  const { mapping, ...options } = Object.fromEntries(entries.map(([key = '', value = '']) => [key, value] as const));

  return mapping !== undefined && /^[a-z][\w-]*$/i.test(mapping) ? { mapping, options } : undefined;
}

export function apiOf(
  { url, token, tokenId, fingerprint, ca }: Pick<ProxmoxInput, 'url' | 'token' | 'tokenId' | 'fingerprint' | 'ca'>,
  file: string,
): ProxmoxApi | undefined {
  const match = /^https:\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@\s]+)(?::(\d{1,5}))?\/?$/.exec(url ?? '');
  if (match?.[1] === undefined) return undefined;

  return {
    host: match[1].replace(/^\[(.*)\]$/, '$1'),
    port: Number(match[2] ?? PROXMOX_PORT),
    ...withoutUndefined({
      token: parseSecretReference(token, file),
      tokenId,
      fingerprint: fingerprint?.replaceAll(':', '').toLowerCase(),
      ca: ca === undefined ? undefined : resolveRelativeToFile(file, ca),
    }),
  };
}

function sizeOf(written: string | number | undefined): bigint | undefined {
  return written === undefined ? undefined : parseSize(String(written));
}
