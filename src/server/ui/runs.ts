/** Reads the runs of all processes from the journal. Summaries of finished runs are cached. */
import type { Environment } from '../../app/environment/environment.ts';
import { plansBringUp } from '../../app/watch/active-run.ts';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';
import { bindEvent } from '../../lifecycle/subjects.ts';
import type { Journal } from '../../store/journal.ts';
import type { RunSummary, RunsView, RunView } from './model.ts';
import { ExpiringCache } from './recent.ts';
import { RunViewBuilder, runChanges, runSummary, runTitle, type RunBounds } from './run-view.ts';

const MAX_RUNS = 100;
const JOURNAL_CACHE_MS = 700;
/** Interval for rereading a run that seems dead, since it may only be waiting at a prompt. */
const IDLE_RUN_CACHE_MS = 10_000;
const MAX_BUILDERS = 8;

export class RunReader {
  readonly #journal: Journal;
  readonly #clock: Clock;
  readonly #isSimulated: boolean;
  readonly #ids: ExpiringCache<readonly string[]>;
  readonly #events: ExpiringCache<readonly RunEvent[]>;
  readonly #idleRunEvents: ExpiringCache<readonly RunEvent[]>;
  /** Keyed by cluster, then run id. Null marks records that are not a run, such as a boot server's. */
  readonly #bounds = new Map<string, Map<string, RunBounds | null>>();
  readonly #builders = new Map<string, { readonly builder: RunViewBuilder; isComplete: boolean }>();

  /** `wall` is the real clock, even in a simulation. */
  constructor({ store, clock, simulated }: Pick<Environment, 'store' | 'clock' | 'simulated'>, wall: Clock) {
    this.#journal = store.journal;
    this.#isSimulated = simulated !== undefined;
    this.#clock = clock;
    this.#ids = new ExpiringCache(wall);
    this.#events = new ExpiringCache(wall);
    this.#idleRunEvents = new ExpiringCache(wall);
  }

  async current(cluster: string): Promise<RunSummary | undefined> {
    const [newest] = (await this.list(cluster, 1)).runs;
    return newest?.endedAt === undefined ? newest : undefined;
  }

  async list(cluster: string, most = MAX_RUNS): Promise<RunsView> {
    const runs: RunSummary[] = [];
    for (const id of await this.#idsOf(cluster)) {
      const ends = await this.#boundsOf(cluster, id, runs.length === 0);
      if (ends === null) continue;
      if (runs.length === most) return { runs, hasOlder: true };
      runs.push(runSummary(ends, this.#clock.now(), runs.length === 0));
      if (most === 1) break;
    }

    return { runs, hasOlder: false };
  }

  async run(cluster: string, id: string): Promise<RunView> {
    const [newest] = (await this.list(cluster, 1)).runs;
    const ends = (await this.#idsOf(cluster)).includes(id)
      ? await this.#boundsOf(cluster, id, newest?.id === id)
      : null;
    if (ends === null) throw new IchorError('not-found', `the journal of ${cluster} has no run ${id}`);

    const key = `${cluster} ${id}`;
    const kept = this.#builders.get(key) ?? { builder: new RunViewBuilder(), isComplete: false };
    this.#builders.delete(key);
    this.#builders.set(key, kept);
    if (this.#builders.size > MAX_BUILDERS) this.#builders.delete(this.#builders.keys().next().value ?? '');

    if (!kept.isComplete) {
      const events = await this.#read(cluster, id);
      kept.builder.addEvents(events);
      kept.isComplete = events.some(({ kind }) => kind === 'run-finished');
    }

    return kept.builder.view(runSummary(ends, this.#clock.now(), newest?.id === id), ends.finished?.hint);
  }

  /** Newest first. */
  #idsOf(cluster: string): Promise<readonly string[]> {
    return this.#ids.get([cluster], JOURNAL_CACHE_MS, async () => {
      const ids = (await this.#journal.runs(cluster)).map(({ runId }) => runId);
      const known = this.#bounds.get(cluster);
      const kept = new Set(ids);
      for (const id of known?.keys() ?? []) if (!kept.has(id)) known?.delete(id);
      return ids;
    });
  }

  async #boundsOf(cluster: string, id: string, isNewest: boolean): Promise<RunBounds | null> {
    const known = this.#bounds.get(cluster) ?? new Map<string, RunBounds | null>();
    this.#bounds.set(cluster, known);
    const before = known.get(id);
    if (before === null || before?.finished !== undefined) return before;

    const isSilent = before !== undefined && runSummary(before, this.#clock.now(), isNewest).endedAt !== undefined;
    const read = (): Promise<readonly RunEvent[]> => this.#read(cluster, id);
    const events = await (isSilent ? this.#idleRunEvents.get([cluster, id], IDLE_RUN_CACHE_MS, read) : read());
    const first = events[0];
    const last = events.at(-1);

    // The run's first record is not written yet.
    if (first === undefined || last === undefined) return null;

    const finished = events.findLast((event) => event.kind === 'run-finished');
    const beganAt = events.find(({ step }) => step !== undefined)?.time;
    const ends =
      first.kind === 'run-started'
        ? {
            first,
            title: runTitle(events),
            changes: finished && runChanges(events),
            beganAt,
            isBringUp: (beganAt !== undefined && plansBringUp(events)) || undefined,
            finished: finished && withUp(finished, cluster),
            ...this.#timesOf(last, before, finished === undefined),
          }
        : null;
    known.set(id, ends);

    return ends;
  }

  #timesOf(
    { time, seq }: RunEvent,
    before: RunBounds | undefined,
    isOpen: boolean,
  ): Omit<RunBounds, 'first' | 'title' | 'beganAt' | 'finished'> {
    const last = { time, seq };
    const now = this.#clock.now();

    // In a simulation, each process has its own clock, which starts at the real time and then runs faster.
    if (before === undefined)
      return this.#isSimulated && isOpen
        ? { last, lastActivityAt: now, shiftMs: now - time }
        : { last, lastActivityAt: time, shiftMs: 0 };

    if (seq <= before.last.seq) return { last, lastActivityAt: before.lastActivityAt, shiftMs: before.shiftMs };

    return { last, lastActivityAt: now, shiftMs: this.#isSimulated ? Math.min(before.shiftMs, now - time) : 0 };
  }

  #read(cluster: string, id: string): Promise<readonly RunEvent[]> {
    return this.#events.get([cluster, id], JOURNAL_CACHE_MS, async () =>
      (await this.#journal.read(cluster, id)).filter(isEvent).map(bindEvent),
    );
  }
}

function isEvent(record: unknown): record is RunEvent {
  const { kind, time, seq } = fieldsOf(record);
  return typeof kind === 'string' && typeof time === 'number' && typeof seq === 'number';
}

/** The journals of 0.8.0 say only in words that the cluster is up. */
function withUp(finished: NonNullable<RunBounds['finished']>, cluster: string): RunBounds['finished'] {
  const [lead, ...remarks] = finished.message.split('; ');

  return finished.up === undefined && lead === `${cluster} is up` ? { ...finished, up: { remarks } } : finished;
}
