/** The journal as one NDJSON file a run, `<state>/<cluster>/runs/<run>.ndjson`, readable by its owner only. */
import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { refuseNewerFormat } from '../base/format-version.ts';
import type { Journal, JournalRecord, RunSummary } from './journal.ts';
import { segmentOf } from './paths.ts';

const SUFFIX = '.ndjson';

/** Records that came while others were being written: they go to the file together. */
interface Batch {
  readonly path: string;
  readonly records: JournalRecord[];
  readonly written: Promise<void>;
}

export function createFileJournal(directory: string): Journal {
  let last: Promise<unknown> = Promise.resolve();
  let openBatch: Batch | undefined;
  /**
   * Lines that could not be written, by file: they go out before the next ones, and are read as if they were there. Some may come twice, where a disk
   * was full in the middle of them.
   */
  const unwritten = new Map<string, string>();
  const listed = new Map<string, readonly RunSummary[]>();

  /** One after the other: what was handed in before is read, and a failure is only for those who wait for it. */
  function queue<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = last.then(work);
    last = done.catch(() => undefined);
    return done;
  }

  function begin(path: string): Batch {
    const records: JournalRecord[] = [];
    const written = queue(async () => {
      openBatch = undefined;
      const text = (unwritten.get(path) ?? '') + records.map((record) => `${JSON.stringify(record)}\n`).join('');
      unwritten.set(path, text);
      // A run's end must be on the disk; in between the kernel may take its time.
      await write(path, text, { flush: records.some(({ kind }) => kind === 'run-finished') });
      unwritten.delete(path);
    });
    return { path, records, written };
  }

  return {
    append(cluster, record) {
      const path = fileOf(directory, cluster, record.runId);
      if (openBatch?.path !== path) openBatch = begin(path);
      openBatch.records.push(record);
      return openBatch.written;
    },
    async runs(cluster) {
      const runs = await listRuns(directory, cluster, listed.get(cluster));
      listed.set(cluster, runs);
      return runs.toSorted((left, right) => right.startedAt - left.startedAt);
    },
    read(cluster, runId) {
      const path = fileOf(directory, cluster, runId);
      return queue(async () => {
        const records = await readRecords(path);
        for (const record of records) refuseNewerFormat(record, path, 1);
        return [...records, ...recordsIn(unwritten.get(path) ?? '')];
      });
    },
  };
}

/** A service asks every few seconds. The start of a run never changes, so only files that are new since `before` are opened. */
async function listRuns(
  directory: string,
  cluster: string,
  before: readonly RunSummary[] = [],
): Promise<readonly RunSummary[]> {
  const starts = new Map(before.map(({ runId, startedAt }) => [runId, startedAt]));
  const runs: RunSummary[] = [];
  for (const name of await namesIn(join(directory, segmentOf(cluster), 'runs'))) {
    const runId = name.slice(0, -SUFFIX.length);
    runs.push({ runId, startedAt: starts.get(runId) || timeOf(await firstRecord(fileOf(directory, cluster, runId))) });
  }
  return runs;
}

/** Reads no further than it has to. */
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

interface Writing {
  readonly flush: boolean;
}

async function write(path: string, text: string, writing: Writing): Promise<void> {
  try {
    await appendLines(path, text, writing);
  } catch (reason) {
    if (!isMissing(reason)) throw reason;
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await appendLines(path, text, writing);
  }
}

/** In one write, on a file opened for appending: a crash leaves at most the last line cut off, and the next one begins behind it. */
async function appendLines(path: string, text: string, { flush }: Writing): Promise<void> {
  const file = await open(path, 'a+', 0o600);
  try {
    const { size } = await file.stat();
    const end = Buffer.alloc(1);
    if (size > 0) await file.read(end, 0, 1, size - 1);
    const isCutOff = size > 0 && end.toString() !== '\n';
    await file.appendFile(isCutOff ? `\n${text}` : text);
    if (flush) await file.sync();
  } finally {
    await file.close();
  }
}

function fileOf(directory: string, cluster: string, runId: string): string {
  return join(directory, segmentOf(cluster), 'runs', `${segmentOf(runId)}${SUFFIX}`);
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

/** Without lines that a crash cut off: those are at the end, or where the next run went on. */
function recordsIn(text: string): readonly unknown[] {
  const lines = text.split('\n');
  // After the last line break there is nothing, or a line that is not whole.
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
