/** The journal as one NDJSON file per run, `<state>/<cluster>/runs/<run>.ndjson`, readable only by its owner. */
import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { refuseNewerFormat } from '../base/format-version.ts';
import type { Journal, JournalRecord, RunSummary } from './journal.ts';
import { toPathSegment } from './paths.ts';

const SUFFIX = '.ndjson';

/** Records that arrived during a write, to be written together. */
interface Batch {
  readonly path: string;
  readonly records: JournalRecord[];
  readonly written: Promise<void>;
}

export function createFileJournal(directory: string): Journal {
  let last: Promise<unknown> = Promise.resolve();
  let openBatch: Batch | undefined;

  /**
   * Lines whose write failed, by file. They are retried with the next write, and included in reads meanwhile. A partial write on a full disk
   * can duplicate some.
   */
  const unwritten = new Map<string, string>();
  const listed = new Map<string, readonly RunSummary[]>();

  /** Runs tasks sequentially, so that a read sees all earlier appends. A failure rejects only that task's promise. */
  function queue<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = last.then(work);
    last = done.catch(() => undefined);
    return done;
  }

  function startBatch(path: string): Batch {
    const records: JournalRecord[] = [];
    const written = queue(async () => {
      openBatch = undefined;
      const text = (unwritten.get(path) ?? '') + records.map((record) => `${JSON.stringify(record)}\n`).join('');
      unwritten.set(path, text);
      // Only the record that ends a run is synced to disk.
      await write(path, text, { flush: records.some(({ kind }) => kind === 'run-finished') });
      unwritten.delete(path);
    });

    return { path, records, written };
  }

  return {
    append(cluster, record) {
      const path = runFilePath(directory, cluster, record.runId);
      if (openBatch?.path !== path) openBatch = startBatch(path);
      openBatch.records.push(record);
      return openBatch.written;
    },
    async runs(cluster) {
      const runs = await listRuns(directory, cluster, listed.get(cluster));
      listed.set(cluster, runs);
      return runs.toSorted((left, right) => right.startedAt - left.startedAt);
    },
    read(cluster, runId) {
      const path = runFilePath(directory, cluster, runId);
      return queue(async () => {
        const records = await readRecords(path);
        for (const record of records) refuseNewerFormat(record, path, 1);
        return [...records, ...recordsIn(unwritten.get(path) ?? '')];
      });
    },
  };
}

/** Lists a cluster's runs. This is polled every few seconds, so start times are reused from `before`, and only new files are opened. */
async function listRuns(
  directory: string,
  cluster: string,
  before: readonly RunSummary[] = [],
): Promise<readonly RunSummary[]> {
  const starts = new Map(before.map(({ runId, startedAt }) => [runId, startedAt]));
  const runs: RunSummary[] = [];

  for (const name of await namesIn(join(directory, toPathSegment(cluster), 'runs'))) {
    const runId = name.slice(0, -SUFFIX.length);
    runs.push({
      runId,
      startedAt: starts.get(runId) || timeOf(await firstRecord(runFilePath(directory, cluster, runId))),
    });
  }

  return runs;
}

/** Reads the file only as far as its first record. */
async function firstRecord(path: string): Promise<unknown> {
  let text = '';
  try {
    for await (const chunk of createReadStream(path, 'utf8')) {
      text += chunk;
      const [first] = String(chunk).includes('\n') ? recordsIn(text) : [];
      if (first !== undefined) return first;
    }
  } catch (reason) {
    if (!isMissing(reason)) throw reason;
  }

  return undefined;
}

interface AppendOptions {
  readonly flush: boolean;
}

async function write(path: string, text: string, writing: AppendOptions): Promise<void> {
  try {
    await appendLines(path, text, writing);
  } catch (reason) {
    if (!isMissing(reason)) throw reason;
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await appendLines(path, text, writing);
  }
}

/** Appends in one write, so a crash truncates at most the last line. After a truncated line, the next append starts a new one. */
async function appendLines(path: string, text: string, { flush }: AppendOptions): Promise<void> {
  await using file = await open(path, 'a+', 0o600);
  const { size } = await file.stat();
  const end = Buffer.alloc(1);
  if (size > 0) await file.read(end, 0, 1, size - 1);
  const isCutOff = size > 0 && end.toString() !== '\n';
  await file.appendFile(isCutOff ? `\n${text}` : text);
  if (flush) await file.sync();
}

function runFilePath(directory: string, cluster: string, runId: string): string {
  return join(directory, toPathSegment(cluster), 'runs', `${toPathSegment(runId)}${SUFFIX}`);
}

async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return (await readdir(directory)).filter((name) => name.endsWith(SUFFIX));
  } catch (reason) {
    if (isMissing(reason)) return [];
    throw reason;
  }
}

async function readRecords(path: string): Promise<readonly unknown[]> {
  try {
    return recordsIn(await readFile(path, 'utf8'));
  } catch (reason) {
    if (isMissing(reason)) return [];
    throw reason;
  }
}

/** Parses the records, skipping lines that a crash truncated. */
function recordsIn(text: string): readonly unknown[] {
  const lines = text.split('\n');
  // The text after the last line break is empty or an incomplete line.
  lines.pop();

  return lines.flatMap((line): readonly unknown[] => {
    try {
      return [JSON.parse(line)];
    } catch {
      return [];
    }
  });
}

function timeOf(record: unknown): number {
  return typeof record === 'object' && record !== null && 'time' in record && typeof record.time === 'number'
    ? record.time
    : 0;
}

function isMissing(reason: unknown): boolean {
  return reason instanceof Error && 'code' in reason && reason.code === 'ENOENT';
}
