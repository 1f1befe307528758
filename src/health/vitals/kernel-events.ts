/** Reduces the kernel's log to the events that the rules need. Pure. */
import { erroredDevice } from '../disk-errors.ts';
import type { LogLine, NodeEvidence } from '../evidence.ts';
import type { KernelEvent, KernelEventKind } from './vitals.ts';

const POD_UID = String.raw`(?:\S*?/pod([\da-f-]{32,36}))?`;

/** The first pattern that matches decides, and captures the subject. */
const KERNEL_PATTERNS: readonly (readonly [KernelEventKind, RegExp])[] = [
  [
    'fs-failed',
    /^(?:XFS|EXT4-fs) \(([\w-]+)\): .*(?:has been shut down|Shutting down filesystem|Remounting filesystem read-only)/,
  ],
  ['fs-failed', /^Aborting journal on device ([\w-]+?)-8\b/],
  ['fs-failed', /^BTRFS \w+ \(device ([\w-]+)[^)]*\): forced readonly/],
  ['fs-mounted', /^(?:XFS|EXT4-fs) \(([\w-]+)\): (?:Mounting V\d|mounted filesystem|[Uu]nmounting)/],
  ['fs-mounted', /^BTRFS \w+ \(device ([\w-]+)[^)]*\): (?:first mount|last unmount)/],
  ['xfs-recovered', /^XFS \(([\w-]+)\): Starting recovery/],
  ['xfs-clean', /^XFS \(([\w-]+)\): Ending clean mount/],
  [
    'iscsi-lost',
    /^\s*(?:connection\d+:\d+: (?:detected conn error|ping timeout)|session\d+: session recovery timed out)/,
  ],
  ['nfs-silent', /^nfs: server (\S+) not responding/],
  ['nfs-back', /^nfs: server (\S+) OK/],
  ['carrier-lost', /\b((?:en|eth)\w+):? (?:NIC )?Link is Down/],
  ['limit-kill', new RegExp(String.raw`^oom-kill:constraint=CONSTRAINT_MEMCG.*?task_memcg=${POD_UID}`)],
  ['kernel-kill', new RegExp(String.raw`^oom-kill:.*?task_memcg=${POD_UID}`)],
];

/** Talos writes its own log into the kernel's. */
const TALOS_PATTERNS: typeof KERNEL_PATTERNS = [
  ['talos-kill', new RegExp(String.raw`Sending SIGKILL to cgroup.*?"cgroup": ?"${POD_UID}`)],
  ['link-down', /link state changed.*"link": ?"([^"]+)", ?"up": ?false/],
];

/** Lets most lines pass after one test. */
export const MAY_BE_EVENT = /XFS|EXT4|BTRFS|journal|error|conn|session|nfs: |ink is Down|oom-kill|SIGKILL|link state/;

/** A dead disk logs an error for each request, so only the last ones of each kind and subject are kept. */
const KEPT_ALIKE = 20;

const RECENT_MS = 3_600_000;
const KILLS: readonly KernelEventKind[] = ['talos-kill', 'kernel-kill', 'limit-kill'];

export function kernelEventsIn(lines: readonly LogLine[]): readonly KernelEvent[] {
  return lastOfEach(lines.flatMap((line) => eventOf(line) ?? []));
}

/** Adds the earlier events of the same boot that the kernel's ring buffer has dropped since. */
export function withDroppedEvents(
  events: readonly KernelEvent[],
  earlier: readonly KernelEvent[],
  logStartsAt: number,
): readonly KernelEvent[] {
  const dropped = earlier.filter(({ at }) => at < logStartsAt);

  // Each kill may be of another pod, so their number is limited by their age.
  const needed = dropped.filter(({ at, kind }) => !KILLS.includes(kind) || logStartsAt - at < RECENT_MS);

  return lastOfEach([...needed, ...events]);
}

function eventOf({ at, text: line }: LogLine): KernelEvent | undefined {
  const text = line.replace(/^\w+: +\w+: \[[^\]]*\]: /, '');
  const isOfTalos = text.startsWith('[talos]');

  for (const [kind, pattern] of isOfTalos ? TALOS_PATTERNS : KERNEL_PATTERNS) {
    const match = pattern.exec(text);
    if (match !== null) return { at, kind, subject: match[1] ?? '' };
  }

  const device = isOfTalos ? undefined : erroredDevice(text);

  return device === undefined ? undefined : { at, kind: 'io-error', subject: device };
}

function lastOfEach(events: readonly KernelEvent[]): readonly KernelEvent[] {
  const alike = Map.groupBy(events, ({ kind, subject }) => `${kind} ${subject}`);
  const kept = new Set([...alike.values()].flatMap((all) => all.slice(-KEPT_ALIKE)));

  return events.filter((event) => kept.has(event));
}

/** The events of these kinds within the last hour. */
export function recentEventsOf(
  { vitals }: NodeEvidence,
  kinds: readonly KernelEventKind[],
  now: number,
): readonly KernelEvent[] {
  return vitals?.kernel?.filter(({ kind, at }) => kinds.includes(kind) && now - at < RECENT_MS) ?? [];
}

export function recentKillsOf(node: NodeEvidence, now: number): readonly KernelEvent[] {
  return recentEventsOf(node, KILLS, now);
}
