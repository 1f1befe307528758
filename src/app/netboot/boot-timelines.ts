/** Records the progress of network boots, and reports machines that get stuck. */
import { messageOf } from '../../base/errors.ts';
import type { NetbootEvent } from '../../netboot/boot/event.ts';
import { stuckMachine, type TimelineEvent, type Timelines } from '../../netboot/boot/timeline.ts';
import { openTimelines, readTimelines } from '../../netboot/boot/timeline-journal.ts';
import { sleep, type Clock } from '../../base/system.ts';
import type { Store } from '../../store/port.ts';
import type { ServerHost } from './host.ts';

export interface BootTimelines {
  timelines(): Timelines;
  take(timelineEvent: TimelineEvent): void;
  /** The reason why the last record could not be saved. */
  problem(): string | undefined;
}

export interface TimelineOptions {
  readonly clock: Clock;
  readonly cluster: string;
  readonly isKeyless: boolean;
  emit(event: NetbootEvent): void;
}

const POLL_INTERVAL_MS = 5_000;

export async function followTimelines(
  host: ServerHost,
  { clock, cluster, isKeyless, emit }: TimelineOptions,
): Promise<BootTimelines> {
  const journal = await openTimelines(host.environment.store.journal, cluster, isKeyless);
  const startedAt = clock.now();
  let problem: string | undefined;

  /** Keyed by machine and step, so that each stall is reported once. */
  const reported = new Set<string>();

  async function poll(): Promise<void> {
    while (!host.signal.aborted) {
      await sleep(clock, POLL_INTERVAL_MS, host.signal).catch(() => undefined);
      for (const [key, timeline] of journal.timelines()) {
        const last = timeline.steps.at(-1);
        const stuck = stuckMachine(timeline, clock.now());
        const id = `${key} ${last?.step} ${last?.time}`;
        if (stuck === undefined || last === undefined || last.time < startedAt || reported.has(id)) continue;

        reported.add(id);
        const { node, mac, address } = timeline;
        const subject = { node, mac };
        emit({
          v: 1,
          time: Math.round(clock.now()),
          kind: 'stuck',
          ...subject,
          address,
          ...stuck,
        });
      }
    }
  }

  void poll();
  return {
    timelines: journal.timelines,
    problem: () => problem,
    take(timelineEvent) {
      void journal.take(timelineEvent).then(
        (record) => {
          if (record !== undefined) problem = undefined;
        },
        (reason: unknown) => {
          const why = `\`ichor status\` and \`ichor add\` will not show these boots: ${messageOf(reason)}`;
          if (problem === undefined) host.warn(why);
          problem = why;
        },
      );
    },
  };
}

/** Reads a cluster's network boot history. If `say` is given, an unreachable shared store causes only a warning. */
export function readBootTimelines(store: Store, cluster: string, say?: (text: string) => void): Promise<Timelines> {
  return readTimelines(store.journal, cluster).catch((reason: unknown) => {
    if (say === undefined || !store.isShared) throw reason;
    say(`warning: network boots are not shown: ${messageOf(reason)}`);
    return new Map();
  });
}
