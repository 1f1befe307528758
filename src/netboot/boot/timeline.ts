/**
 * How far each machine has come, from its first DHCP packet to the system on its disk: a fold over what the boot server sees. So "it does not boot"
 * ends with the step at which it stopped.
 */
import * as z from 'zod';
import { isDiskFile } from '../dhcp/answer.ts';
import type { NetbootEvent } from './event.ts';

/** The events of the boot server, and that a machine was given its config. */
export type BootNews = NetbootEvent | { readonly kind: 'config'; readonly time: number; readonly node: string };

/** In the order in which a machine comes to them; most take only some. */
export const BOOT_STEPS = [
  /** Its firmware, or iPXE in its card, asked what to boot. */
  'asked',
  'has-address',
  /** iPXE was fetched. */
  'has-ipxe',
  'waits',
  'told-talos',
  'told-wipe',
  'told-disk',
  'has-kernel',
  /** Nothing is left to fetch. */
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

/** One step of one machine, as it is kept. */
export const bootRecord = z.object({
  kind: z.literal('boot-step'),
  time: z.number(),
  step: z.enum(BOOT_STEPS),
  /** The first of a new start. */
  isFirst: z.boolean(),
  /** The answer that it got, or the file that it has fetched. */
  detail: z.string().optional(),
  ...identity,
});

export type BootRecord = z.infer<typeof bootRecord>;

export interface Timeline extends Pick<BootRecord, keyof typeof identity> {
  readonly steps: readonly { readonly step: BootStep; readonly time: number; readonly detail?: string | undefined }[];
}

/** By node, or by MAC where the file does not name the machine. */
export type Timelines = ReadonlyMap<string, Timeline>;

/** Machines without a name in the file that are remembered: anybody on the network may claim to be any number of them. */
const MOST_UNKNOWN = 256;

/** Adds to them in place: a rack has thousands of steps within seconds, and a copy for each would take longer than the boot. */
export function addRecord(timelines: Map<string, Timeline>, record: BootRecord): void {
  const { kind: _, time, step, isFirst, detail, ...about } = record;
  const { node, mac } = about;
  const key = node ?? mac;
  if (key === undefined) return;
  // This start began under its MAC: it was written into the file since, or iPXE has told more about it than DHCP did.
  const earlier = { ...timelines.get(key), ...timelines.get(mac ?? '') };
  if (node !== undefined && mac !== undefined) timelines.delete(mac);
  const entry = { step, time, ...(detail !== undefined && { detail }) };
  timelines.delete(key);
  timelines.set(key, { ...earlier, ...defined(about), steps: isFirst ? [entry] : [...(earlier.steps ?? []), entry] });
  if (node !== undefined) return;
  const unknown = [...timelines].filter(([, one]) => one.node === undefined);
  if (unknown.length > MOST_UNKNOWN) timelines.delete(unknown[0]?.[0] ?? '');
}

const NOT_ANSWERED = 'not answered';

/** A start that began longer ago is another one. */
const SAME_START_MS = 60_000;

/** Undefined where the machine is as far as it was. */
export function recordOf(timelines: Timelines, event: BootNews): BootRecord | undefined {
  const made = stepOf(event);
  if (made === undefined) return undefined;
  const { step, detail } = made;
  const about = { ...subjectOf(event), ...(event.kind === 'script' && event.machine) };
  // Somebody who fetches a file, and is no machine that boots.
  if (about.node === undefined && about.mac === undefined) return undefined;
  const before = timelines.get(about.mac ?? '') ?? timelines.get(about.node ?? '');
  const last = before?.steps.at(-1);
  // Machines take addresses on their way to the disk too, and running systems renew them.
  if (step === 'has-address' && (last?.step !== 'asked' || last.detail === NOT_ANSWERED)) return undefined;
  const isFirst = before === undefined || last === undefined || isNewStart(event, step, last);
  const isKnown = !isFirst && before.steps.some((one) => one.step === step && one.detail === detail);
  if (isKnown) return undefined;
  return { kind: 'boot-step', time: event.time, step, isFirst, ...(detail !== undefined && { detail }), ...about };
}

function stepOf(event: BootNews): { readonly step: BootStep; readonly detail?: string } | undefined {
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

/** Firmware asks first of all; iPXE after it asks again within seconds. */
function isNewStart(event: BootNews, step: BootStep, last: Timeline['steps'][number]): boolean {
  if (event.kind !== 'asked') return false;
  const isBeginning =
    last.step === step || last.step === 'asked' || last.step === 'has-address' || last.step === 'has-ipxe';
  return !isBeginning || event.time - last.time > SAME_START_MS;
}

function subjectOf(event: BootNews): Pick<BootRecord, 'node' | 'mac' | 'address'> {
  if (event.kind === 'problem') return {};
  if (event.kind === 'config') return { node: event.node };
  const { node, mac, address } = event;
  return {
    ...(node !== undefined && { node }),
    ...(mac !== undefined && { mac }),
    ...(address !== undefined && { address }),
  };
}

function defined<T extends object>(value: T): Partial<T> {
  return Object.fromEntries(Object.entries(value).filter(([, one]) => one !== undefined)) as Partial<T>;
}

/** How long a machine may take from a step to the next one before something is wrong; the others take as long as they like. */
const LONGEST_MS: Partial<Record<BootStep, number>> = {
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

/** The step that it does not get beyond; undefined while all is well. */
function stuckAt({ steps }: Timeline, now: number): BootStep | undefined {
  const last = steps.at(-1);
  const longest = last === undefined || last.detail === NOT_ANSWERED ? undefined : LONGEST_MS[last.step];
  return last !== undefined && longest !== undefined && now - last.time > longest ? last.step : undefined;
}

export interface StuckMachine {
  readonly step: BootStep;
  readonly why: string;
  /** In `src/catalog/netboot-symptoms.ts`. */
  readonly symptom?: string;
}

const STUCK: Partial<Record<BootStep, Omit<StuckMachine, 'step'>>> = {
  asked: { why: 'it asked what to boot, was told, and fetches nothing', symptom: 'PXE-4' },
  'has-address': { why: 'it has an address, and fetches nothing', symptom: 'PXE-4' },
  'has-ipxe': { why: 'it has iPXE, which does not ask for its script', symptom: 'PXE-9' },
  'told-talos': { why: 'it was told to start Talos, and has not finished fetching it', symptom: 'PXE-10' },
  'told-wipe': { why: 'it was told to wipe its disk, and has not finished fetching Talos for it', symptom: 'PXE-10' },
  'has-kernel': { why: 'it has the kernel, and not the initramfs', symptom: 'PXE-10' },
  'has-image': { why: 'it has all of Talos, which does not answer on port 50000', symptom: 'PXE-14' },
  'has-config': { why: 'it has its config, and does not run from its disk' },
  installing: { why: 'it has been installing for a quarter of an hour' },
};

export function stuckMachine(timeline: Timeline, now: number): StuckMachine | undefined {
  const step = stuckAt(timeline, now);
  const found = step === undefined ? undefined : STUCK[step];
  return step === undefined || found === undefined ? undefined : { step, ...found };
}
