/**
 * Derives each machine's boot progress from the boot server's events, from the first DHCP packet to the installed system. This shows at which
 * step a failed boot stopped.
 */
import * as z from 'zod';
import { withoutUndefined } from '../../base/record.ts';
import { isDiskFile } from '../dhcp/answer.ts';
import type { NetbootEvent } from './event.ts';

/** A boot server event, or the delivery of a config to a machine. */
export type TimelineEvent = NetbootEvent | { readonly kind: 'config'; readonly time: number; readonly node: string };

/** The boot steps in order. Most machines skip some. */
export const BOOT_STEPS = [
  /** The firmware, or iPXE in the NIC's ROM, asked what to boot. */
  'asked',
  'has-address',
  /** iPXE was fetched. */
  'has-ipxe',
  'waits',
  'told-talos',
  'told-wipe',
  'told-disk',
  'has-kernel',
  /** The machine has fetched the whole Talos image. */
  'has-image',
  'maintenance',
  'has-config',
  'installing',
  'installed',
] as const;

export type BootStep = (typeof BOOT_STEPS)[number];

const identity = {
  node: z.string().optional(),
  mac: z.string().optional(),
  otherMacs: z.array(z.string()).readonly().optional(),
  uuid: z.string().optional(),
  serial: z.string().optional(),
  maker: z.string().optional(),
  product: z.string().optional(),
  address: z.string().optional(),
};

/** The stored record of one boot step. */
export const bootRecord = z.object({
  kind: z.literal('boot-step'),
  time: z.number(),
  step: z.enum(BOOT_STEPS),
  /** True for the first step of a new boot. */
  isFirst: z.boolean(),
  /** The answer that the machine got, or the file that it fetched. */
  detail: z.string().optional(),
  ...identity,
});

export type BootRecord = z.infer<typeof bootRecord>;

export interface Timeline extends Pick<BootRecord, keyof typeof identity> {
  readonly steps: readonly { readonly step: BootStep; readonly time: number; readonly detail?: string }[];
}

/** Timelines by node name, or by MAC for machines that are not in the cluster file. */
export type Timelines = ReadonlyMap<string, Timeline>;

/** Limit on tracked unknown machines, since anybody on the network can fake any number of them. */
const MAX_UNKNOWN_MACHINES = 256;

/** Mutates `timelines`: a rack produces thousands of steps within seconds, and copying for each would take longer than the boot. */
export function addRecord(timelines: Map<string, Timeline>, record: BootRecord): void {
  const { kind: _, time, step, isFirst, detail, ...about } = record;
  const { node, mac } = about;
  const key = node ?? mac;
  if (key === undefined) return;

  // Merge steps recorded under the MAC before the node was identified, either by an edit to the cluster file or by details from iPXE.
  const earlier = { ...timelines.get(key), ...timelines.get(mac ?? '') };
  if (node !== undefined && mac !== undefined) timelines.delete(mac);
  const entry = { step, time, detail };
  timelines.delete(key);
  timelines.set(key, {
    ...earlier,
    ...withoutUndefined(about),
    steps: isFirst ? [entry] : [...(earlier.steps ?? []), entry],
  });
  if (node !== undefined) return;

  const unknown = [...timelines].filter(([, one]) => one.node === undefined);
  if (unknown.length > MAX_UNKNOWN_MACHINES) timelines.delete(unknown[0]?.[0] ?? '');
}

export const NOT_ANSWERED = 'not answered';

const NOT_FOLLOWED = 'not followed further';

/** For a server that cannot ask Talos. It hears nothing more of a machine that boots its disk or has its image, which is no stall. */
export function asUnfollowed(record: BootRecord): BootRecord {
  return record.step === 'told-talos' || record.step === 'has-image' ? { ...record, detail: NOT_FOLLOWED } : record;
}

/** A request after a longer gap counts as a new boot. */
const SAME_START_MS = 60_000;

/** Converts an event to a record. Undefined if the machine made no progress. */
export function recordOf(timelines: Timelines, event: TimelineEvent): BootRecord | undefined {
  const made = stepOf(event);
  if (made === undefined) return undefined;

  const { step, detail } = made;
  const about = { ...subjectOf(event), ...(event.kind === 'script' && event.machine) };

  // Ignore downloads by clients that are not booting machines.
  if (about.node === undefined && about.mac === undefined) return undefined;

  const before = timelines.get(about.mac ?? '') ?? timelines.get(about.node ?? '');
  const last = before?.steps.at(-1);

  // A lease alone is not progress: machines also get one when booting from disk, and running systems renew theirs.
  if (step === 'has-address' && (last?.step !== 'asked' || last.detail === NOT_ANSWERED)) return undefined;

  const isFirst = before === undefined || last === undefined || isNewStart(event, step, last);
  const isKnown =
    !isFirst && before.steps.some((one) => one.step === step && [detail, NOT_FOLLOWED].includes(one.detail));
  if (isKnown) return undefined;

  return { kind: 'boot-step', time: event.time, step, isFirst, detail, ...about };
}

function stepOf(event: TimelineEvent): { readonly step: BootStep; readonly detail?: string } | undefined {
  switch (event.kind) {
    case 'asked':
      if (event.firmware === undefined) return undefined;
      if (event.file === undefined) return { step: 'asked', detail: NOT_ANSWERED };
      return isDiskFile(event.file) ? { step: 'told-disk' } : { step: 'asked', detail: event.firmware };
    case 'address':
      return { step: 'has-address' };
    case 'fetched':
      return stepOfFile(event.file);
    case 'script':
      return { step: event.gives === 'hold' ? 'waits' : (`told-${event.gives}` as const) };
    case 'stage':
      return { step: event.stage };
    case 'config':
      return { step: 'has-config' };
    default:
      return undefined;
  }
}

function stepOfFile(file: string): { readonly step: BootStep } | undefined {
  if (file.endsWith('/vmlinuz')) return { step: 'has-kernel' };
  if (file.endsWith('/initramfs.xz') || file.endsWith('-uki.efi')) return { step: 'has-image' };
  return /\.(?:kpxe|efi)$/.test(file) ? { step: 'has-ipxe' } : undefined;
}

/** A boot starts with the firmware's request. iPXE's request follows within seconds and belongs to the same boot. */
function isNewStart(event: TimelineEvent, step: BootStep, last: Timeline['steps'][number]): boolean {
  if (event.kind !== 'asked') return false;
  const isBeginning =
    last.step === step || last.step === 'asked' || last.step === 'has-address' || last.step === 'has-ipxe';
  return !isBeginning || event.time - last.time > SAME_START_MS;
}

function subjectOf(event: TimelineEvent): Pick<BootRecord, 'node' | 'mac' | 'address'> {
  if (event.kind === 'problem') return {};
  if (event.kind === 'config') return { node: event.node };

  const { node, mac, address } = event;
  return {
    ...(node !== undefined && { node }),
    ...(mac !== undefined && { mac }),
    ...(address !== undefined && { address }),
  };
}

/** How long a machine may stay at a step before it counts as stuck. Unlisted steps have no limit. */
const STEP_TIMEOUTS_MS: Partial<Record<BootStep, number>> = {
  asked: 45_000,
  'has-address': 45_000,
  'has-ipxe': 90_000,
  // The next step is the end of a download, which is slow in some firmware.
  'told-talos': 300_000,
  'told-wipe': 300_000,
  'has-kernel': 300_000,
  'has-image': 300_000,
  'has-config': 900_000,
  installing: 900_000,
};

/** The step at which the machine is stuck, if any. */
function stuckAt({ steps }: Timeline, now: number): BootStep | undefined {
  const last = steps.at(-1);
  if (last?.detail === NOT_FOLLOWED) return undefined;
  const timeoutMs = last === undefined || last.detail === NOT_ANSWERED ? undefined : STEP_TIMEOUTS_MS[last.step];
  return last !== undefined && timeoutMs !== undefined && now - last.time > timeoutMs ? last.step : undefined;
}

export interface StuckMachine {
  readonly step: BootStep;
  readonly why: string;
  /** A symptom id from `src/catalog/netboot-symptoms.ts`. */
  readonly symptom?: string;
}

const STUCK_REASONS: Partial<Record<BootStep, Omit<StuckMachine, 'step'>>> = {
  asked: { why: 'it was told what to boot, but has fetched nothing', symptom: 'PXE-4' },
  'has-address': { why: 'it has an address, but has fetched nothing', symptom: 'PXE-4' },
  'has-ipxe': { why: 'it has loaded iPXE, but has not requested its boot script', symptom: 'PXE-9' },
  'told-talos': { why: 'it was told to start Talos, but has not finished downloading the image', symptom: 'PXE-10' },
  'told-wipe': { why: 'it was told to wipe its disk, but has not finished fetching Talos', symptom: 'PXE-10' },
  'has-kernel': { why: 'it has the kernel, but not the initramfs', symptom: 'PXE-10' },
  'has-image': { why: 'it has fetched Talos, but does not answer on port 50000', symptom: 'PXE-14' },
  'has-config': { why: 'it has its config, but does not run from its disk' },
  installing: { why: 'it has been installing for 15 minutes' },
};

export function stuckMachine(timeline: Timeline, now: number): StuckMachine | undefined {
  const step = stuckAt(timeline, now);
  const found = step === undefined ? undefined : STUCK_REASONS[step];
  return step === undefined || found === undefined ? undefined : { step, ...found };
}
