/** Follows how far machines come that boot from the network, keeps it, and tells of those that stop on the way. */
import { messageOf } from '../../base/errors.ts';
import type { NetbootEvent } from '../../netboot/boot/event.ts';
import { stuckMachine, type BootNews, type Timelines } from '../../netboot/boot/timeline.ts';
import { openTimelines, readTimelines } from '../../netboot/boot/timeline-journal.ts';
import { sleep, type Clock } from '../../base/system.ts';
import type { Store } from '../../store/port.ts';
import type { ServerHost } from './host.ts';

export interface BootTimelines {
  timelines(): Timelines;
  take(news: BootNews): void;
  /** Why the last record was not kept. */
  problem(): string | undefined;
}

export interface TimelineNeeds {
  readonly clock: Clock;
  readonly cluster: string;
  tell(event: NetbootEvent): void;
}

const LOOK_MS = 5_000;

export async function followTimelines(
  host: ServerHost,
  { clock, cluster, tell }: TimelineNeeds,
): Promise<BootTimelines> {
  const journal = await openTimelines(host.surroundings.store.journal, cluster);
  const startedAt = clock.now();
  let problem: string | undefined;
  /** By machine and step, so that each is reported once. */
  const told = new Set<string>();

  async function look(): Promise<void> {
    while (!host.signal.aborted) {
      await sleep(clock, LOOK_MS, host.signal).catch(() => undefined);
      for (const [key, timeline] of journal.timelines()) {
        const last = timeline.steps.at(-1);
        const stuck = stuckMachine(timeline, clock.now());
        const id = `${key} ${last?.step} ${last?.time}`;
        if (stuck === undefined || last === undefined || last.time < startedAt || told.has(id)) continue;
        told.add(id);
        const { node, mac, address } = timeline;
        const subject = { ...(node !== undefined && { node }), ...(mac !== undefined && { mac }) };
        tell({
          v: 1,
          time: Math.round(clock.now()),
          kind: 'stuck',
          ...subject,
          ...(address !== undefined && { address }),
          ...stuck,
        });
      }
    }
  }

  void look();
  return {
    timelines: journal.timelines,
    problem: () => problem,
    take(news) {
      void journal.take(news).then(
        (record) => {
          if (record !== undefined) problem = undefined;
        },
        (reason: unknown) => {
          const why = `\`ichor status\` and \`ichor add\` will not know of these boots: ${messageOf(reason)}`;
          if (problem === undefined) host.warn(why);
          problem = why;
        },
      );
    },
  };
}

/** The history of a cluster's machines at the boot servers that use this store. With `say`, a shared store that is away is only a warning. */
export function readBootTimelines(store: Store, cluster: string, say?: (text: string) => void): Promise<Timelines> {
  return readTimelines(store.journal, cluster).catch((reason: unknown) => {
    if (say === undefined || !store.isShared) throw reason;
    say(`warning: network boots are not shown: ${messageOf(reason)}`);
    return new Map();
  });
}
