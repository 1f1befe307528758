/** Reads the runs of all processes from the journal. Summaries of finished runs are cached. */
import type { Surroundings } from '../../app/environment/surroundings.ts';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';
import { bindEvent } from '../../lifecycle/subjects.ts';
import type { Journal } from '../../store/journal.ts';
import type { RunSummary, RunsView, RunView } from './model.ts';
import { ExpiringCache } from './recent.ts';
import { RunViewBuilder, runSummary, type RunBounds } from './run-view.ts';

const MOST_RUNS = 100;
const FRESH_MS = 700;
/** Interval for rereading a run that seems dead, since it may only be waiting at a prompt. */
const SILENT_MS = 10_000;
const MOST_FOLDS = 8;

export class RunReader {
  readonly #journal: Journal;
  readonly #clock: Clock;
  readonly #isSimulated: boolean;
  readonly #ids: ExpiringCache<readonly string[]>;
  readonly #events: ExpiringCache<readonly RunEvent[]>;
  readonly #silent: ExpiringCache<readonly RunEvent[]>;
  /** Keyed by cluster, then run id. Null marks records that are not a run, such as a boot server's. */
  readonly #ends = new Map<string, Map<string, RunBounds | null>>();
  readonly #folds = new Map<string, { readonly fold: RunViewBuilder; isWhole: boolean }>();

  /** `wall` is the real clock, even in a simulation. */
  constructor({ store, clock, simulated }: Pick<Surroundings, 'store' | 'clock' | 'simulated'>, wall: Clock) {
    this.#journal = store.journal;
    this.#isSimulated = simulated !== undefined;
    this.#clock = clock;
    this.#ids = new ExpiringCache(wall);
    this.#events = new ExpiringCache(wall);
    this.#silent = new ExpiringCache(wall);
  }

  async current(cluster: string): Promise<RunSummary | undefined> {
    const [newest] = (await this.list(cluster, 1)).runs;
    return newest?.endedAt === undefined ? newest : undefined;
  }

  async list(cluster: string, most = MOST_RUNS): Promise<RunsView> {
    const runs: RunSummary[] = [];
    for (const id of await this.#idsOf(cluster)) {
      const ends = await this.#endsOf(cluster, id, runs.length === 0);
      if (ends === null) continue;
      if (runs.length === most) return { runs, hasOlder: true };
      runs.push(runSummary(ends, this.#clock.now(), runs.length === 0));
      if (most === 1) break;
    }
    return { runs, hasOlder: false };
  }

  async run(cluster: string, id: string): Promise<RunView> {
    const [newest] = (await this.list(cluster, 1)).runs;
    const ends = (await this.#idsOf(cluster)).includes(id) ? await this.#endsOf(cluster, id, newest?.id === id) : null;
    if (ends === null) throw new IchorError('not-found', `the journal of ${cluster} has no run ${id}`);
    const key = `${cluster} ${id}`;
    const kept = this.#folds.get(key) ?? { fold: new RunViewBuilder(), isWhole: false };
    this.#folds.delete(key);
    this.#folds.set(key, kept);
    if (this.#folds.size > MOST_FOLDS) this.#folds.delete(this.#folds.keys().next().value ?? '');
    if (!kept.isWhole) {
      const events = await this.#read(cluster, id);
      kept.fold.take(events);
      kept.isWhole = events.some(({ kind }) => kind === 'run-finished');
    }
    return kept.fold.view(runSummary(ends, this.#clock.now(), newest?.id === id), ends.finished?.hint);
  }

  /** Newest first. */
  #idsOf(cluster: string): Promise<readonly string[]> {
    return this.#ids.get([cluster], FRESH_MS, async () => {
      const ids = (await this.#journal.runs(cluster)).map(({ runId }) => runId);
      const [known, kept] = [this.#ends.get(cluster), new Set(ids)];
      for (const id of known?.keys() ?? []) if (!kept.has(id)) known?.delete(id);
      return ids;
    });
  }

  async #endsOf(cluster: string, id: string, isNewest: boolean): Promise<RunBounds | null> {
    const known = this.#ends.get(cluster) ?? new Map<string, RunBounds | null>();
    this.#ends.set(cluster, known);
    const before = known.get(id);
    if (before === null || before?.finished !== undefined) return before;
    const isSilent = before !== undefined && runSummary(before, this.#clock.now(), isNewest).endedAt !== undefined;
    const read = (): Promise<readonly RunEvent[]> => this.#read(cluster, id);
    const events = await (isSilent ? this.#silent.get([cluster, id], SILENT_MS, read) : read());
    const [first, last] = [events[0], events.at(-1)];
    // The run's first record is not written yet.
    if (first === undefined || last === undefined) return null;
    const finished = events.findLast((event) => event.kind === 'run-finished');
    const ends =
      first.kind === 'run-started' ? { first, finished, ...this.#timesOf(last, before, finished === undefined) } : null;
    known.set(id, ends);
    return ends;
  }

  #timesOf(
    { time, seq }: RunEvent,
    before: RunBounds | undefined,
    isOpen: boolean,
  ): Omit<RunBounds, 'first' | 'finished'> {
    const [last, now] = [{ time, seq }, this.#clock.now()];
    // The clock of each process of a simulation starts at the real time, and then runs faster.
    if (before === undefined)
      return this.#isSimulated && isOpen
        ? { last, heardAt: now, shiftMs: now - time }
        : { last, heardAt: time, shiftMs: 0 };
    if (seq <= before.last.seq) return { last, heardAt: before.heardAt, shiftMs: before.shiftMs };
    return { last, heardAt: now, shiftMs: this.#isSimulated ? Math.min(before.shiftMs, now - time) : 0 };
  }

  #read(cluster: string, id: string): Promise<readonly RunEvent[]> {
    return this.#events.get([cluster, id], FRESH_MS, async () =>
      (await this.#journal.read(cluster, id)).filter(isEvent).map(bindEvent),
    );
  }
}

function isEvent(record: unknown): record is RunEvent {
  const { kind, time, seq } = fieldsOf(record);
  return typeof kind === 'string' && typeof time === 'number' && typeof seq === 'number';
}
