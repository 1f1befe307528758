/** Reads a node's VM from Proxmox: where it is, whose it is, its disks, and how it differs from the file. */
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import { derivedUuid } from '../../spec/made-identity.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { VirtualMachine } from '../../spec/virtual-machine.ts';
import { emptyDriveOf, installDriveOf } from './cd-drive.ts';
import { disksOf, type VmDisk } from './disks.ts';
import { mayBeHostDown } from './errors.ts';
import {
  hardwareEdits,
  largerDisks,
  unappliedDiskSettings,
  type HardwareDifference,
  type HardwareEdit,
  type LargerDisk,
} from './hardware.ts';
import { isOwnedBy, markedCluster, notesOf } from './marker.ts';
import type { HostLoad, PendingOptions, ProxmoxSession, VmOptions } from './port.ts';
import { isOn, macsOf, parseProperties } from './property-string.ts';
import { firstAddress } from './vm-options.ts';

export type VmObservation =
  /** No VM has this id. */
  { readonly kind: 'absent'; readonly host: string; readonly vmid: number; readonly load?: HostLoad } | FoundMachine;

export interface FoundMachine {
  readonly kind: 'there';
  /** Absent if the token may not see the VM. */
  readonly host?: string;
  readonly vmid: number;
  readonly name?: string;
  /** True if the VM has Ichor's mark for exactly this node. */
  readonly isOurs: boolean;
  /** True for a clone: the VM has the mark, which is copied with the description, but a different UUID. */
  readonly isCopy?: true;
  /** Set if the VM's mark names another cluster. */
  readonly ofCluster?: string;
  readonly uuid?: string;
  readonly isRunning: boolean;
  /** The operation that has locked the VM. */
  readonly lock?: string;
  readonly isHaManaged?: true;
  readonly isProtected?: true;
  readonly macs: readonly string[];
  readonly disks: readonly VmDisk[];
  /** The ISO that Ichor has put in for an install is still in the drive. */
  readonly hasInstallIso?: true;
  /** The CD drive in the boot order is empty. */
  readonly hasEmptyDrive?: true;
  /** The snapshot that the VM's current state is based on. */
  readonly snapshot?: string;
  /** The snapshots that use the system disk, or a replaced one that awaits deletion. Absent if there are none. */
  readonly systemSnapshots?: readonly string[];
  /** The ids of the VM's replication jobs. Absent if there are none. */
  readonly replicationJobs?: readonly string[];
  readonly differences: readonly HardwareDifference[];
  /** Descriptions of disk settings that differ from the file but apply only to new disks. Absent if there are none. */
  readonly unapplied?: readonly string[];
  /** The disks that are larger than the file says. Absent if there are none. */
  readonly largerDisks?: readonly LargerDisk[];
  /** The host's load; read only if the VM's memory differs from the file. */
  readonly load?: HostLoad;
}

/** The context of one `NodeMachines` call. */
export interface VmContext {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly session: ProxmoxSession;
  readonly node: NodeSpec;
  readonly vm: VirtualMachine;
  /** The host named in the file. The VM may have moved since. */
  readonly host: string;
  readonly vmid: number;
  readonly hasGuestAgent: boolean | undefined;
  readonly signal: AbortSignal;
  report(message: string): void;
  /** Downloads the node's ISO or disk image to the host if needed, and resolves with its volume id. */
  provideImage(host: string): Promise<string>;
}

/** A VM with the config that it was read from. */
export interface VmReading {
  readonly machine: FoundMachine;
  readonly host: string;
  readonly config: VmOptions;
  readonly pending: PendingOptions;
  readonly digest: string;
  readonly edits: readonly HardwareEdit[];
}

/**
 * The timeout of each read. It is short, so that a silent Proxmox does not delay a running cluster, but above the 3 s that rejecting a wrong
 * token takes.
 */
const READ_TIMEOUT_MS = 10_000;

export async function observeVm(work: VmContext): Promise<VmObservation> {
  const { vmid, host, session, signal } = work;
  const found = await read(work);
  if (found === 'hidden')
    return { kind: 'there', vmid, isOurs: false, isRunning: false, macs: [], disks: [], differences: [] };
  if (found !== 'absent' && !found.edits.some(({ key }) => key === 'memory')) return found.machine;

  const load = await session.load(found === 'absent' ? host : found.host, { signal, timeoutMs: READ_TIMEOUT_MS });
  return {
    ...(found === 'absent' ? { kind: 'absent', host, vmid } : found.machine),
    ...(load !== undefined && { load }),
  };
}

/** Reads the VM from whichever host has it. Returns `hidden` if the id belongs to a guest that the API token may not see. */
export async function read(work: VmContext): Promise<VmReading | 'absent' | 'hidden'> {
  const { session, host, vmid, signal } = work;
  const here = await readAt(work, host).catch((reason: unknown) => readAfterFailover(work, reason));
  if (here !== undefined) return here;
  if (await session.isFree(vmid, { signal, timeoutMs: READ_TIMEOUT_MS })) return 'absent';
  const elsewhere = await session.hostOf(vmid, { signal, timeoutMs: READ_TIMEOUT_MS });
  return (elsewhere === undefined ? undefined : await readAt(work, elsewhere)) ?? 'hidden';
}

/**
 * Looks for the VM on another host when its configured host is down or has left the Proxmox cluster. Rejects with `failure` if the VM has not
 * moved.
 */
async function readAfterFailover(work: VmContext, failure: unknown): Promise<VmReading> {
  const { session, vmid, signal } = work;
  if (!mayBeHostDown(failure)) throw failure;
  const host = await session.hostOf(vmid, { signal, timeoutMs: READ_TIMEOUT_MS / 2 }).catch(() => undefined);
  const moved = host === undefined || host === work.host ? undefined : await readAt(work, host);
  if (moved === undefined) throw failure;
  return moved;
}

/**
 * Reads the VM's config, or returns undefined if access is denied. A token that is limited to a pool is denied access to a VM that is outside
 * the pool or does not exist yet.
 */
async function readConfigIfPermitted(
  { session, vmid, signal }: VmContext,
  host: string,
): Promise<VmOptions | undefined> {
  try {
    return await session.config(host, vmid, { signal, timeoutMs: READ_TIMEOUT_MS });
  } catch (reason) {
    if (reason instanceof IchorError && reason.code === 'permission-denied') return undefined;
    throw reason;
  }
}

async function readAt(work: VmContext, host: string): Promise<VmReading | undefined> {
  const { cluster, node, vm, vmid, session, signal, hasGuestAgent } = work;
  const config = await readConfigIfPermitted(work, host);
  if (config === undefined) return undefined;

  const options = { signal, timeoutMs: READ_TIMEOUT_MS };
  const [status, pending, snapshots, replicationJobs] = await Promise.all([
    session.status(host, vmid, options),
    session.pending(host, vmid, options),
    session.snapshots(host, vmid, options),
    session.replicationJobs(vmid, options),
  ]);
  const disks = disksOf(vmid, config, pending);
  const system = disks.filter(({ role }) => role === 'system' || role === 'replaced').map(({ volume }) => volume);
  const systemSnapshots = [...snapshots]
    .filter(([, saved]) => disksOf(vmid, saved, {}).some(({ volume }) => system.includes(volume)))
    .map(([name]) => name)
    .toSorted();
  const address = firstAddress(cluster, node)['ipconfig0'];
  const edits = hardwareEdits({ vm, hasGuestAgent, macs: node.identity.macs, address }, config, pending);
  const unapplied = unappliedDiskSettings(vm, config);
  const larger = largerDisks(vm, config);
  const machine: FoundMachine = {
    kind: 'there',
    host,
    vmid,
    name: String(config['name'] ?? ''),
    ...ownerOf(work, config),
    ...status,
    isProtected: isOn(config['protection']) || undefined,
    macs: macsOf(config),
    disks,
    hasInstallIso: installDriveOf(config) === undefined ? undefined : true,
    hasEmptyDrive: emptyDriveOf(config) === undefined ? undefined : true,
    systemSnapshots: systemSnapshots.length > 0 ? systemSnapshots : undefined,
    replicationJobs: replicationJobs.length > 0 ? replicationJobs : undefined,
    unapplied: unapplied.length > 0 ? unapplied : undefined,
    largerDisks: larger.length > 0 ? larger : undefined,
    snapshot: config['parent']?.toString(),
    differences: edits.map(({ key, from, to, change, action }) => ({
      key,
      from,
      to,
      change,
      growsDisk: action === 'grow' ? true : undefined,
    })),
  };

  return { machine, host, config, pending, digest: String(config['digest'] ?? ''), edits };
}

function ownerOf(
  { cluster, node, vmid }: VmContext,
  config: VmOptions,
): Pick<FoundMachine, 'isOurs' | 'isCopy' | 'ofCluster' | 'uuid'> {
  const { description } = config;
  const uuid = parseProperties(String(config['smbios1'] ?? '')).keys['uuid']?.toLowerCase();
  const isOurs = isOwnedBy({ cluster: cluster.name, node: node.name }, description);
  const known = [derivedUuid(cluster.name, vmid), node.identity.uuid, ...notesOf(description, 'uuid')];
  const marked = markedCluster(description);

  return {
    isOurs,
    isCopy: isOurs && (uuid === undefined || !known.includes(uuid)) ? true : undefined,
    ofCluster: marked === cluster.name ? undefined : marked,
    uuid,
  };
}
