/**
 * Stores the journal in Secrets. An object holds at most 1 MiB, so a run is a sequence of chunks: writers append to the first chunk with room,
 * and a full chunk never changes. All readers therefore see the same order, so boot servers agree on which record came first. An index lists each
 * cluster's runs.
 */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { refuseNewerFormat } from '../../base/format-version.ts';
import type { Journal, JournalRecord, RunSummary } from '../journal.ts';
import { recordText, recordValue } from '../records.ts';
import type { StoreApi } from './api.ts';
import type { SecretTextStore } from './texts.ts';

/**
 * A chunk is full at this many characters. Each write sends the whole chunk, which can reach twice this length, at up to three bytes per
 * character.
 */
const CHUNK_LENGTH = 96 * 1024;
const KEPT_RUNS = 20;
/** Matches run ids. The journals of runs expire, while boot servers' journals have names instead of ids and are kept. */
const RUN_ID_PATTERN = /^[0-9a-f]{16}$/;

const runIndex = z.array(z.object({ runId: z.string(), startedAt: z.number() }));

/** The unwritten records of one run. */
interface Backlog {
  readonly run: RunSummary;
  /** Lines to append to chunks. A retry reuses their ids, so a lost reply causes no duplicates. */
  readonly pieces: string[];
  /** The records as JSON. `cut` counts the leading records that were already split into `pieces`. */
  readonly records: string[];
  cut: number;
}

export function createKubernetesJournal(api: StoreApi, texts: SecretTextStore): Journal {
  const clusters = new Map<string, ClusterJournal>();
  const of = (cluster: string): ClusterJournal => {
    const journal = clusters.get(cluster) ?? new ClusterJournal(api, texts, cluster);
    clusters.set(cluster, journal);
    return journal;
  };

  return {
    append: (cluster, record) => of(cluster).append(record),
    runs: (cluster) => of(cluster).runs(),
    read: (cluster, runId) => of(cluster).read(runId),
  };
}

class ClusterJournal {
  readonly #api: StoreApi;
  readonly #texts: SecretTextStore;
  readonly #cluster: string;
  readonly #backlogs = new Map<string, Backlog>();
  /** The first chunk that may have room, for each run that this process has indexed. */
  readonly #openChunkByRun = new Map<string, number>();
  /** A cache of the full chunks of boot journals, which are read every few seconds. */
  readonly #fullChunks = new Map<string, string>();
  #last: Promise<unknown> = Promise.resolve();
  #nextFlush: Promise<void> | undefined;

  constructor(api: StoreApi, texts: SecretTextStore, cluster: string) {
    this.#api = api;
    this.#texts = texts;
    this.#cluster = cluster;
  }

  append(record: JournalRecord): Promise<void> {
    const { runId, time } = record;
    const backlog = this.#backlogs.get(runId) ?? { run: { runId, startedAt: time }, pieces: [], records: [], cut: 0 };
    this.#backlogs.set(runId, backlog);
    backlog.records.push(JSON.stringify(record));
    return this.#flush();
  }

  async runs(): Promise<readonly RunSummary[]> {
    if (this.#backlogs.size > 0) await this.#flush();
    return this.#runsIn(await this.#texts.read(this.#indexName()));
  }

  /** Flushes first, and rejects if that fails, so that this process's records are never missing. */
  async read(runId: string): Promise<readonly unknown[]> {
    if (this.#backlogs.size > 0) await this.#flush();
    const records = recordsIn(await this.#chunks(runId));
    for (const record of records) refuseNewerFormat(record, `the journal ${runId} in ${this.#api.place}`, 1);
    return records;
  }

  /** Writes all pending records. Records appended during a write are batched into the next write. */
  #flush(): Promise<void> {
    this.#nextFlush ??= this.#last.then(async () => {
      this.#nextFlush = undefined;
      for (const backlog of Array.from(this.#backlogs.values())) await this.#write(backlog);
    });
    this.#last = this.#nextFlush.catch(() => undefined);
    return this.#nextFlush;
  }

  async #write(backlog: Backlog): Promise<void> {
    const { run, pieces, records } = backlog;
    if (!this.#openChunkByRun.has(run.runId)) await this.#indexRun(run);
    pieces.push(...splitIntoPieces(records.slice(backlog.cut)));
    backlog.cut = records.length;

    for (let [piece] = pieces; piece !== undefined; [piece] = pieces) {
      await this.#add(run.runId, piece);
      pieces.shift();
    }

    records.splice(0, backlog.cut);
    backlog.cut = 0;
    if (records.length === 0) this.#backlogs.delete(run.runId);
  }

  async #add(runId: string, piece: string): Promise<void> {
    for (let index = this.#openChunkByRun.get(runId) ?? 0; ; index += 1) {
      this.#openChunkByRun.set(runId, index);
      const chunk = await this.#texts.change(this.#chunkName(runId, index), (before = '') =>
        isFull(before) || before.includes(piece) ? before : before + piece,
      );
      if (chunk?.includes(piece) === true) return;
    }
  }

  async #chunks(runId: string): Promise<readonly string[]> {
    const chunks: string[] = [];
    for (;;) {
      const name = this.#chunkName(runId, chunks.length);
      const chunk = this.#fullChunks.get(name) ?? (await this.#texts.read(name));
      if (chunk === undefined) return chunks;
      chunks.push(chunk);
      if (!isFull(chunk)) return chunks;
      if (!RUN_ID_PATTERN.test(runId)) this.#fullChunks.set(name, chunk);
    }
  }

  /** Adds a run to the index before its first chunk is written. An old run stays listed until its chunks are deleted, so none is orphaned. */
  async #indexRun(run: RunSummary): Promise<void> {
    const runs = await this.#changeIndex((all) => (all.some(({ runId }) => runId === run.runId) ? all : [...all, run]));
    this.#openChunkByRun.set(run.runId, 0);
    const others = runs.filter(({ runId }) => RUN_ID_PATTERN.test(runId) && runId !== run.runId);

    for (const { runId } of others.slice(RUN_ID_PATTERN.test(run.runId) ? KEPT_RUNS - 1 : KEPT_RUNS)) {
      for (let index = (await this.#chunks(runId)).length - 1; index >= 0; index -= 1)
        await this.#texts.change(this.#chunkName(runId, index), () => undefined);
      await this.#changeIndex((all) => all.filter((one) => one.runId !== runId));
    }

    for (const runId of this.#openChunkByRun.keys())
      if (!runs.some((one) => one.runId === runId)) this.#openChunkByRun.delete(runId);
  }

  async #changeIndex(change: (runs: readonly RunSummary[]) => readonly RunSummary[]): Promise<readonly RunSummary[]> {
    const name = this.#indexName();
    return this.#runsIn(await this.#texts.change(name, (before) => recordText(change(this.#runsIn(before)), name)));
  }

  #runsIn(text: string | undefined): readonly RunSummary[] {
    const runs = runIndex.parse(recordValue(text, this.#indexName()) ?? []);
    return runs.toSorted((left, right) => right.startedAt - left.startedAt);
  }

  #indexName(): string {
    return this.#api.nameOf('runs', this.#cluster);
  }

  #chunkName(runId: string, index: number): string {
    return `${this.#api.nameOf('journal', this.#cluster, runId)}-${index}`;
  }
}

function isFull(chunk: string): boolean {
  return chunk.length >= CHUNK_LENGTH;
}

/** Splits records into lines of the form `ID NUMBER/COUNT TEXT`. Joining all TEXTs with the same ID gives a JSON array of the records. */
function splitIntoPieces(records: readonly string[]): readonly string[] {
  if (records.length === 0) return [];

  // Escape surrogates, because a pair that is split between two pieces cannot be encoded as UTF-8.
  const json = `[${records.join(',')}]`.replaceAll(
    /[\ud800-\udfff]/g,
    (half) => `\\u${half.charCodeAt(0).toString(16)}`,
  );
  const id = randomUUID();
  const count = Math.ceil(json.length / CHUNK_LENGTH);

  return Array.from(
    { length: count },
    (_, index) => `${id} ${index + 1}/${count} ${json.slice(index * CHUNK_LENGTH, (index + 1) * CHUNK_LENGTH)}\n`,
  );
}

/** Reassembles the records, ordered by the position of their last piece. Incomplete ones, whose writer died, are skipped. */
function recordsIn(chunks: readonly string[]): readonly unknown[] {
  const begun = new Map<string, string>();
  return chunks
    .flatMap((chunk) => chunk.split('\n'))
    .flatMap((line): readonly unknown[] => {
      const [head, id = '', number, count] = /^(\S+) (\d+)\/(\d+) /.exec(line) ?? [];
      if (head === undefined || (number !== '1' && !begun.has(id))) return [];
      const json = (begun.get(id) ?? '') + line.slice(head.length);
      if (number === count) return JSON.parse(json);
      begun.set(id, json);
      return [];
    });
}
