/** Proposes a cluster for machines in maintenance mode. Pure: the caller does the scanning and prompting. */
import { compareVersions, minorOf, tagOf } from '../../catalog/version.ts';
import { hasSeriousDefect, recommendedRelease } from '../../catalog/versions.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { addressAt, parseCidr } from '../../spec/ip.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { fullVersion, type CniName } from '../../spec/template.ts';
import { proposedDisk, type DiskOption, type UsedDisks } from './install-disks.ts';
import { harmlessProfiles } from './profiles.ts';
import { DEFAULT_TIME_SERVER } from '../../catalog/time.ts';
import { profilesForBootImage } from './boot-image.ts';
import type { BackupBucket } from './backup-bucket.ts';

export interface NodeProposal {
  readonly machine: Survey;
  readonly name: string;
  readonly role: NodeSpec['role'];
  readonly address: string;
  /** The proposed install disk. Undefined for a container, or if no disk is safe to use without asking. */
  readonly disk: DiskOption | undefined;
  readonly hardware: readonly string[];
}

export interface ClusterProposal {
  readonly name: string;
  readonly talos: string;
  /** Undefined unless the user has named one. The default depends on the CNI, which a person chooses later. */
  readonly kubernetes: string | undefined;
  readonly subnet: string;
  readonly gateway: string | undefined;
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  readonly vip: string | undefined;
  readonly cni: CniName;
  readonly nodes: readonly NodeProposal[];
  /** Undefined until a person has been asked. */
  readonly dataVolumes?: DataVolumePlace;
  readonly bucket?: BackupBucket;
}

/** With `second-disk`, a node that has none uses its install disk. */
export type DataVolumePlace = 'install-disk' | 'second-disk' | 'none';

/** Settings from the command line. */
export interface ProposalOptions {
  readonly name: string;
  /** The requested count. If there are fewer machines, the largest odd number that fits is used. */
  readonly controlPlanes: number;
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly gateway?: string;
  readonly vip?: string;
  readonly cni?: CniName;
  readonly usedDisks: UsedDisks;
}

export function proposeCluster(machines: readonly Survey[], options: ProposalOptions): ClusterProposal {
  const talos = options.talos === undefined ? proposedTalos(machines) : fullVersion(options.talos);
  const count = controlPlaneCount(machines.length, options.controlPlanes);
  const planes = new Set(machines.toSorted(compareForControlPlane).slice(0, count));
  const nodes: NodeProposal[] = [];

  for (const machine of machines.toSorted((left, right) => Number(planes.has(right)) - Number(planes.has(left)))) {
    const role = planes.has(machine) ? 'controlplane' : 'worker';
    nodes.push(proposeNode(machine, { role, name: freeName(role, nodes), talos, usedDisks: options.usedDisks }));
  }

  const usual = <Value>(read: (machine: Survey) => Value): Value | undefined => mostCommon(machines.map(read));
  return {
    name: options.name,
    talos,
    kubernetes: options.kubernetes && tagOf(options.kubernetes),
    subnet: usual(({ subnet }) => subnet) ?? '',
    gateway: options.gateway ?? usual(({ gateway }) => gateway),
    // Skip IPv6 nameservers, since the file gives the nodes no IPv6 address.
    nameservers:
      usual(({ nameservers }) => nameservers.filter((ip) => !ip.includes(':') && !ip.startsWith('127.'))) ?? [],
    timeservers: usual(({ timeservers }) => timeservers.filter((name) => name !== DEFAULT_TIME_SERVER)) ?? [],
    vip: options.vip,
    cni: options.cni ?? 'flannel',
    nodes,
  };
}

/** The wanted count, or with fewer machines the largest odd number that fits. */
export function controlPlaneCount(machines: number, wanted: number): number {
  return machines >= wanted ? wanted : machines - 1 + (machines % 2);
}

/** With fewer than two workers, control planes run workloads too, so that drained pods can be rescheduled. */
export function schedulesOnControlPlanes({ nodes }: ClusterProposal): boolean {
  return nodes.filter(({ role }) => role === 'worker').length < 2;
}

interface NodeOptions extends Pick<NodeProposal, 'name' | 'role'> {
  readonly talos: string;
  readonly usedDisks: UsedDisks;
}

/** Keeps the machine's current address, the only one known to be conflict-free. */
export function proposeNode(machine: Survey, { name, role, talos, usedDisks }: NodeOptions): NodeProposal {
  const disk = machine.platform === 'container' ? undefined : proposedDisk(machine, usedDisks);
  const hardware = [...harmlessProfiles(machine, talos), ...profilesForBootImage(machine, talos)];
  return { machine, name, role, address: machine.address, disk, hardware };
}

export function lacksDisk({ machine, disk }: NodeProposal): boolean {
  return disk === undefined && machine.platform !== 'container';
}

export function freeName(role: NodeSpec['role'], nodes: readonly { readonly name: string }[]): string {
  for (let number = 1; ; number += 1) {
    const name = `${role === 'controlplane' ? 'cp' : 'worker'}-${number}`;
    if (!nodes.some((node) => node.name === name)) return name;
  }
}

const VIP_OFFSETS = [10, 9, 8, 7, 6, 5, 4, 3, 2, 11, 12, 13, 14, 15, 16, 17, 18, 19];

/** Candidate VIPs from the start of the subnet, since most DHCP pools begin higher. */
export function vipCandidates(subnet: string): readonly string[] {
  const cidr = parseCidr(subnet);
  return VIP_OFFSETS.flatMap((offset) => (cidr && addressAt(cidr, offset)) ?? []);
}

/** Talos recommends 4 GiB, of which the kernel reports a little less. */
const CONTROL_PLANE_MEMORY_BYTES = 3.5 * 2 ** 30;

/** Prefers machines with enough memory and a fast disk for etcd. Among those it prefers the smallest, to leave large machines for workloads. */
function compareForControlPlane(left: Survey, right: Survey): number {
  const drawbacks = (machine: Survey): number => {
    const disk = proposedDisk(machine, 'best-disk')?.disk;
    const isSlow = disk?.transport === 'mmc' || (disk?.rotational === true && disk.transport !== 'virtio');
    const isSmall = (machine.memoryBytes ?? Infinity) < CONTROL_PLANE_MEMORY_BYTES;

    return (
      8 * Number(disk === undefined && machine.platform !== 'container') +
      4 * Number(isSmall) +
      2 * Number(isSlow) +
      Number(machine.hardware.some((name) => name.startsWith('nvidia')))
    );
  };
  const surplus = ({ memoryBytes = 0 }: Survey): number =>
    Math.round(Math.abs(memoryBytes - CONTROL_PLANE_MEMORY_BYTES) / 2 ** 30);

  return drawbacks(left) - drawbacks(right) || surplus(left) - surplus(right);
}

/**
 * Picks the oldest booted minor, since a machine rejects configs for a newer one. A release with a serious defect is replaced by the
 * recommended patch.
 */
function proposedTalos(machines: readonly Survey[]): string {
  const versions = machines.map(({ talos }) => talos).toSorted(compareVersions);
  const booted = versions.findLast((one) => minorOf(one) === minorOf(versions[0] ?? one)) ?? recommendedRelease();
  const canInstall = machines.every(({ platform }) => platform !== 'container');
  return canInstall && hasSeriousDefect(booted) ? recommendedRelease(booted) : booted;
}

function mostCommon<Value>(values: readonly Value[]): Value | undefined {
  const countOf = (value: Value): number => values.filter((other) => String(other) === String(value)).length;
  return values
    .filter((value) => String(value ?? '') !== '')
    .toSorted((left, right) => countOf(right) - countOf(left))[0];
}
