/** What a watcher remembers between polls. It is stored as the record `history`, so a restart resolves no alert, and the doctor can use it. */
import * as z from 'zod';
import { once } from '../../base/once.ts';

const schema = once(() => {
  const time = z.number();
  const texts = z.array(z.string()).readonly();
  const byName = <Shape extends z.ZodRawShape>(shape: Shape) => z.record(z.string(), z.object(shape)).readonly();

  return z.object({
    at: time,
    boots: byName({
      id: z.string(),
      image: z.string(),
      seenAt: time,
      /** A cordon or a run would explain a restart. */
      isExpected: z.boolean(),
      restart: z.object({ at: time, after: time, notice: z.enum(['announced', 'none', 'unknown']) }).optional(),
    }),
    /** Every workload that existed at `at` and is not in `idle` had a ready pod. `readyAt` is the last poll in which one had, and `since` is absent while it wants no pods. */
    workloads: z.object({ at: time, idle: byName({ readyAt: time.optional(), since: time.optional() }) }),
    loadBalancers: byName({ addresses: texts, former: texts, changedAt: time, seenAt: time }),
    /** The labelled Services that have accepted a connection. */
    services: byName({ address: z.string(), silentSince: time.optional() }),
    forecasts: byName({ at: time, usedBytes: z.number(), fullAt: time }),
  });
});

export type History = Readonly<z.output<ReturnType<typeof schema>>>;

export const NO_HISTORY: History = {
  at: 0,
  boots: {},
  workloads: { at: 0, idle: {} },
  loadBalancers: {},
  services: {},
  forecasts: {},
};

export const HISTORY_RECORD = 'history';

/** An event, such as a restart or a new address, is reported for this long. */
export const REMEMBERED_MS = 24 * 3_600_000;

/** A record that is damaged, or that no watcher has renewed for a day, counts as none. */
export function storedHistory(record: unknown, now: number): History {
  const parsed = record === undefined ? undefined : schema().safeParse(record).data;

  return parsed !== undefined && now - parsed.at < REMEMBERED_MS ? parsed : NO_HISTORY;
}

/** `isLeftOut` gets each entry as a pair of its name and its value. */
export function withoutEntries(history: History, isLeftOut: (entry: readonly [string, unknown]) => boolean): History {
  const kept = <T>(entries: Readonly<Record<string, T>>): Readonly<Record<string, T>> =>
    Object.fromEntries(Object.entries(entries).filter((entry) => !isLeftOut(entry)));
  const { at, boots, workloads, loadBalancers, services, forecasts } = history;

  return {
    at,
    boots: kept(boots),
    workloads: { at: workloads.at, idle: kept(workloads.idle) },
    loadBalancers: kept(loadBalancers),
    services: kept(services),
    forecasts: kept(forecasts),
  };
}
