/** Finds the network volumes of a node that are dead or read-only. Pure. */
import { basename } from 'node:path/posix';
import type { NodeEvidence } from '../evidence.ts';
import { serverOf } from './mount-table.ts';
import type { KernelEvent, VolumeMount } from './vitals.ts';

export interface DeadMount {
  readonly mount: VolumeMount;
  /** Completes "The volume …". */
  readonly state: string;
  /** The volume comes back with its server. Otherwise it must be mounted again. */
  readonly mayRecover: boolean;
  readonly since?: number;
}

/** I/O errors that have not stopped the file system count as over after this long. */
const RECENT_MS = 5 * 60_000;

const NO_WRITES = 'no longer accepts writes after I/O errors';
const MAYBE_NO_WRITES = `may be the Longhorn volume on its node that ${NO_WRITES}`;

export function deadMountsOf(node: NodeEvidence, now: number): readonly DeadMount[] {
  const mounts = node.vitals?.mounts ?? [];

  // A local volume is a folder on one of the node's own file systems, which `disk-errors` judges.
  const own = new Set(mounts.flatMap(({ source, of }) => (of === undefined ? source : [])));

  return mounts
    .filter(({ source, of }) => of !== undefined && !own.has(source))
    .flatMap((mount) => {
      const fault = serverOf(mount.source) === undefined ? blockFault(mount, node, now) : remoteFault(mount, node);

      return fault === undefined ? [] : { mount, ...fault };
    });
}

/** The NFS servers whose last word in the kernel's log is that they do not respond, each with the time. */
export function silentServersOf({ vitals }: Pick<NodeEvidence, 'vitals'>): ReadonlyMap<string, number> {
  const silent = new Map<string, number>();

  for (const { at, kind, subject } of vitals?.kernel ?? []) {
    if (kind === 'nfs-back') silent.delete(subject);
    if (kind === 'nfs-silent') silent.getOrInsert(subject, at);
  }

  return silent;
}

/** The kernel's name of the device. Longhorn and the device mapper mount it under another one, which udev links to the disk. */
export function deviceOf({ source, of }: VolumeMount, { facts }: NodeEvidence): string | undefined {
  if (/^\/dev\/[^/]+$/.test(source)) return basename(source);

  const isItsLink = (link: string): boolean =>
    link === source || (of !== undefined && link.includes(`:${of.volume}-lun-`));

  return facts.disks?.find(({ symlinks = [] }) => symlinks.some(isItsLink))?.name;
}

type Fault = Omit<DeadMount, 'mount'>;

function remoteFault({ source, sizeBytes }: VolumeMount, node: NodeEvidence): Fault | undefined {
  const server = serverOf(source) ?? '';
  if (sizeBytes === 0)
    return { state: `is refused by its server ${server}, as with a stale file handle`, mayRecover: false };
  if (node.vitals?.hasHungMount !== true) return undefined;

  const silent = silentServersOf(node);
  const state = `hangs because its server ${server} is not responding`;
  if (silent.has(server)) return { state, mayRecover: true, since: silent.get(server) };

  // The kernel names the server only after three minutes. Until then, it is known only if there is no other one.
  const servers = new Set(node.vitals.mounts?.flatMap((mount) => serverOf(mount.source) ?? []));

  return servers.size === 1 ? { state, mayRecover: true } : undefined;
}

function blockFault(mount: VolumeMount, node: NodeEvidence, now: number): Fault | undefined {
  const events = eventsSinceMount(mount, node);
  const since = events[0]?.at;

  if (mount.sizeBytes === 0) return { state: 'answers every request with an error', mayRecover: false, since };
  if (mount.isForcedReadOnly) return { state: NO_WRITES, mayRecover: false, since };
  if (events.some(({ kind }) => kind === 'fs-failed'))
    return { state: isInDoubt(mount, node) ? MAYBE_NO_WRITES : NO_WRITES, mayRecover: false, since };

  if (mount.isDisconnected) {
    const lost = node.vitals?.kernel?.findLast(({ kind }) => kind === 'iscsi-lost');
    return { state: 'has lost the connection to its iSCSI target', mayRecover: true, since: lost?.at };
  }

  const recent = events.find(({ at }) => now - at < RECENT_MS);

  return recent && { state: 'has I/O errors', mayRecover: true, since: recent.at };
}

/** The kernel gives the name of a detached disk to the next one, so only the errors since the last mount count. */
function eventsSinceMount(mount: VolumeMount, node: NodeEvidence): readonly KernelEvent[] {
  const device = lacksDisk(mount, node) ? vanishedDevicesOf(node)[0] : deviceOf(mount, node);
  const events = node.vitals?.kernel?.filter(({ subject }) => subject === device) ?? [];

  return events
    .slice(events.findLastIndex(({ kind }) => kind === 'fs-mounted') + 1)
    .filter(({ kind }) => kind === 'io-error' || kind === 'fs-failed');
}

/** A Longhorn disk leaves the node with its engine, and its links with it. */
function lacksDisk(mount: VolumeMount, node: NodeEvidence): boolean {
  return mount.source.startsWith('/dev/longhorn/') && deviceOf(mount, node) === undefined;
}

/** The devices whose file systems have failed and are still mounted, and which the node no longer lists. */
function vanishedDevicesOf({ facts: { disks }, vitals }: NodeEvidence): readonly string[] {
  if (disks === undefined) return [];

  const states = vitals?.kernel?.filter(({ kind }) => kind === 'fs-failed' || kind === 'fs-mounted') ?? [];
  const last = new Map(states.map(({ subject, kind }) => [subject, kind]));

  return [...last].flatMap(([device, kind]) =>
    kind === 'fs-failed' && !disks.some(({ name }) => device.startsWith(name)) ? device : [],
  );
}

/** If more volumes lack a disk than devices have vanished, nothing tells which of them have failed. */
function isInDoubt(mount: VolumeMount, node: NodeEvidence): boolean {
  const candidates = new Set(node.vitals?.mounts?.flatMap((one) => (lacksDisk(one, node) ? one.source : [])));

  return candidates.has(mount.source) && candidates.size > vanishedDevicesOf(node).length;
}
