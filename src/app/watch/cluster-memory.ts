/** What a watcher carries from one poll of a cluster to the next. It outlives sessions, which end with a changed file or a failed poll. */
import { isDeepStrictEqual } from 'node:util';
import { HISTORY_RECORD, withoutEntries, type History } from '../../health/vitals/history.ts';
import { VitalsReader } from '../../health/vitals/vitals-reader.ts';
import type { Redactor } from '../../secrets/redact.ts';
import { readHistory } from '../diagnosis/vitals.ts';
import type { Environment } from '../environment/environment.ts';
import { RunFinder } from './active-run.ts';
import { ChangeLog } from './change-log.ts';
import { Examiner } from './examiner.ts';
import { ShutdownListener } from './shutdown-listener.ts';

/** The history is saved at least this often, and whenever more than its times has changed. */
const SAVE_EVERY_MS = 10 * 60_000;

export class ClusterMemory {
  readonly runs: RunFinder;
  readonly shutdowns: ShutdownListener;
  readonly changes = new ChangeLog();
  readonly examiner = new Examiner();
  /** When a run or an announced reboot was last seen. */
  disruptedAt: number | undefined;

  readonly #cluster: string;
  readonly #environment: Environment;
  #vitals: VitalsReader | undefined;
  #saved: { readonly at: number; readonly content: string } | undefined;

  constructor(cluster: string, environment: Environment) {
    this.#cluster = cluster;
    this.#environment = environment;
    this.runs = new RunFinder(cluster, environment.clock, environment.store.journal);
    this.shutdowns = new ShutdownListener(environment.clock);
  }

  async vitals(): Promise<VitalsReader> {
    this.#vitals ??= new VitalsReader(await readHistory(this.#environment, this.#cluster));

    return this.#vitals;
  }

  /** Another replica may have continued the history meanwhile. */
  reload(): void {
    this.#vitals = undefined;
  }

  /**
   * An entry that has a secret is left out, since a redacted address would look like a changed one. A store that fails costs only what a
   * restart would have remembered, and the alerts' records already warn of it.
   */
  async save(history: History, redactor: Pick<Redactor, 'redactForStorage'>): Promise<void> {
    const content = JSON.stringify(history, (key, value: unknown) =>
      key === 'at' || key === 'seenAt' ? undefined : value,
    );
    if (content === this.#saved?.content && Math.abs(history.at - this.#saved.at) < SAVE_EVERY_MS) return;

    this.#saved = { at: history.at, content };
    const stored = withoutEntries(history, (entry) => !isDeepStrictEqual(redactor.redactForStorage(entry), entry));
    await this.#environment.store.records.update(this.#cluster, HISTORY_RECORD, () => stored).catch(() => undefined);
  }
}
