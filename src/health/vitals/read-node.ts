/** Reads one node's vitals over the Talos API. A reading that fails is left out, with its reason. */
import * as z from 'zod';
import { messageOf } from '../../base/errors.ts';
import { unlessNotPermitted } from '../../base/not-permitted.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { defineKind, flag, readAll, text } from '../../talos-api/resources/kind.ts';
import { isNewer } from '../newer-versions.ts';
import type { LogLine, NodeEvidence } from '../evidence.ts';
import { notableLines, withTimestamps } from '../gather/log-lines.ts';
import type { NodeReading } from '../gather/node-state.ts';
import { deviceOf } from './dead-volumes.ts';
import { kernelEventsIn, MAY_BE_EVENT, withDroppedEvents } from './kernel-events.ts';
import { measuredVolumes, parseMountInfo, serverOf } from './mount-table.ts';
import type { KernelEvent, NodeVitals, Pressure, SmartStatus, VitalName, VolumeMount } from './vitals.ts';

export interface NodeSample {
  readonly vitals: NodeVitals;
  /** The kernel's lines about storage, if one of them reports a shutdown. The rule `disk-errors` judges them. */
  readonly storageLog?: readonly LogLine[];
}

export interface SampleRequest {
  /** The last sample of the same boot. */
  readonly earlier?: NodeSample;
  /** Takes the kernel's events from `earlier`, since the log is long. */
  readonly skipsKernel?: boolean;
  /** Does not measure the file systems, since each call that hangs blocks a thread of machined until the server is back. */
  readonly isStillHung?: boolean;
}

const TITLES: Readonly<Record<VitalName, string>> = {
  kernel: 'the kernel log',
  mounts: 'mounts',
  pressure: 'memory and I/O pressure',
  smart: 'SMART status',
};

const NO_SMART = 'it needs Talos 1.15, a DiskSMARTConfig and a disk that reports it';
const MOUNTS_TIMEOUT_MS = 5_000;

export async function sampleNode(node: NodeEvidence, source: NodeReading, request: SampleRequest): Promise<NodeSample> {
  const unread: Partial<Record<VitalName, string>> = {};
  const attempt = <T>(name: VitalName, reading: Promise<T>): Promise<T | undefined> =>
    reading.catch((reason: unknown) => {
      source.onUnread(TITLES[name], reason);
      unread[name] = messageOf(reason);
      return undefined;
    });

  // A container shares the kernel and the disks of its host.
  const ofMachine = <T>(name: VitalName, read: () => Promise<T>) =>
    node.isContainer ? undefined : attempt(name, read());
  const [log, table, pressure, smart] = await Promise.all([
    ofMachine('kernel', () => readKernel(source, request)),
    attempt('mounts', readMounts(source, request)),
    ofMachine('pressure', () => readPressure(source)),
    ofMachine('smart', () => readSmart(node, source)),
  ]);
  if (table?.hasHungMount === true) unread.mounts = 'the volumes cannot be measured while a mount hangs';
  if (smart?.length === 0) unread.smart = NO_SMART;

  const checked = table && (await attempt('mounts', withDisconnections(table.mounts, node, log?.events ?? [], source)));
  const mounts = checked ?? table?.mounts;

  return {
    vitals: { kernel: log?.events, ...table, mounts, pressure, smart, unread },
    storageLog: log?.storageLog,
  };
}

const SHUT_DOWN = /has been shut down|Shutting down filesystem|Remounting filesystem read-only/;

/** The errors of disks and file systems, and the lines that tell a node's own disks from network volumes. */
const OF_STORAGE = /XFS|EXT4|BTRFS|error, dev|I\/O error|scsi |sd \d|nvme |ata\d/;

async function readKernel(
  { session, options }: NodeReading,
  { earlier, skipsKernel }: SampleRequest,
): Promise<{ readonly events: readonly KernelEvent[] } & Pick<NodeSample, 'storageLog'>> {
  const known = earlier?.vitals.kernel;
  if (skipsKernel === true && known !== undefined) return { events: known, storageLog: earlier?.storageLog };

  const all = await Array.fromAsync(session.dmesg({}, options));
  const events = kernelEventsIn(withTimestamps(all.filter((line) => MAY_BE_EVENT.test(line))));
  const [first] = withTimestamps(all.slice(0, 1));
  const ofStorage = all.some((line) => SHUT_DOWN.test(line)) ? all.filter((line) => OF_STORAGE.test(line)) : undefined;

  return {
    events: withDroppedEvents(events, known ?? [], first?.at ?? 0),
    storageLog: ofStorage && notableLines('kernel', withTimestamps(ofStorage)),
  };
}

/** The options are in a file, which only `os:admin` may read. Without them, the kernel's log shows a read-only file system. */
async function readMounts(
  source: NodeReading,
  { earlier, isStillHung }: SampleRequest,
): Promise<{ readonly mounts: readonly VolumeMount[] } & Pick<NodeVitals, 'hasHungMount'>> {
  const listed = await readText(source, '/proc/self/mountinfo').then(parseMountInfo, unlessNotPermitted);
  const known = listed ?? earlier?.vitals.mounts?.map(({ source: device, path, of }) => ({ source: device, path, of }));

  // Without the file, the mount that hangs may never have been seen.
  const isUnseen = known === undefined || (listed === undefined && earlier?.vitals.hasHungMount === true);
  const mayHang = isUnseen || known.some((mount) => serverOf(mount.source) !== undefined);
  if (isStillHung === true && mayHang) return { mounts: known ?? [], hasHungMount: true };

  try {
    const mounts = await source.session.mounts({ ...source.options, timeoutMs: MOUNTS_TIMEOUT_MS });
    const byPath = new Map(listed?.map((one) => [one.path, one]));

    return { mounts: measuredVolumes(mounts).map((one) => ({ ...byPath.get(one.path), ...one })) };
  } catch (reason) {
    if (!mayHang || !isTalosError(reason, 'deadline')) throw reason;

    return { mounts: known ?? [], hasHungMount: true };
  }
}

/** An idle pod causes no I/O error, and the kernel does not log that a session is back. So the disks are asked for their state. */
async function withDisconnections(
  mounts: readonly VolumeMount[],
  node: NodeEvidence,
  events: readonly KernelEvent[],
  source: NodeReading,
): Promise<readonly VolumeMount[]> {
  if (!events.some(({ kind }) => kind === 'iscsi-lost')) return mounts;

  const checked = mounts.map(async (mount): Promise<VolumeMount> => {
    const disk = mount.of && /^sd[a-z]+/.exec(deviceOf(mount, node) ?? '')?.[0];
    const state = disk && (await readDiskState(source, disk));

    return /blocked|offline/.test(state ?? '') ? { ...mount, isDisconnected: true } : mount;
  });

  return Promise.all(checked);
}

/** A disk that has left the node has no state, and a reader may not ask. The kernel's log shows the errors in both cases. */
function readDiskState(source: NodeReading, disk: string): Promise<string | undefined> {
  return readText(source, `/sys/block/${disk}/device/state`).catch((reason: unknown) =>
    isTalosError(reason, 'not-found') ? undefined : unlessNotPermitted(reason),
  );
}

/** Takes the lines `some`. The lines `full` stay low on a busy node, however long its tasks wait. */
async function readPressure(source: NodeReading): Promise<NonNullable<NodeVitals['pressure']>> {
  const read = async (resource: string): Promise<Pressure> => {
    const path = `/proc/pressure/${resource}`;
    const match = /^some .*avg60=(\S+) avg300=(\S+)/m.exec(await readText(source, path));
    if (match === null) throw new Error(`${path} has a format that Ichor does not know`);

    return { lastMinute: Number(match[1]), lastFiveMinutes: Number(match[2]) };
  };
  const [memory, io] = await Promise.all([read('memory'), read('io')]);

  return { memory, io };
}

const smartKind = defineKind({
  namespace: 'runtime',
  type: 'SMARTStatuses.block.talos.dev',
  schema: z.object({ healthy: flag, message: text }),
  map: ({ healthy, message }, { id }): SmartStatus => ({ disk: id, isHealthy: healthy, message }),
});

async function readSmart({ facts }: NodeEvidence, { session, options }: NodeReading): Promise<readonly SmartStatus[]> {
  return isNewer(facts.talos ?? '', 'v1.14.999') ? readAll(session, smartKind, options) : [];
}

async function readText({ session, options }: NodeReading, path: string): Promise<string> {
  return new TextDecoder().decode(await session.readFile(path, options));
}
