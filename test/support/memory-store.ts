/** Journal and lock in memory: for rehearsals, which leave nothing behind, and for tests. */
import { buffer } from 'node:stream/consumers';
import type { DatabaseFile } from '../../src/backup/database-file.ts';
import { verifySnapshot } from '../../src/backup/verify-snapshot.ts';
import { refuseNewerFormat } from '../../src/base/format-version.ts';
import type { Journal, JournalRecord } from '../../src/store/journal.ts';
import type { LockOwner, LockStore } from '../../src/store/lock.ts';
import type { Notes } from '../../src/store/notes.ts';

export function createMemoryJournal(): Journal {
  const clusters = new Map<string, Map<string, { time: number; lines: string[] }>>();
  return {
    async append(cluster, record) {
      const runs = clusters.get(cluster) ?? new Map();
      clusters.set(cluster, runs);
      // What goes in comes out as from a file: plain data, not the caller's objects.
      const run = runs.get(record.runId) ?? { time: record.time, lines: [] };
      runs.set(record.runId, run);
      run.lines.push(JSON.stringify(record));
    },
    async runs(cluster) {
      const runs = [...(clusters.get(cluster) ?? [])];
      return runs
        .map(([runId, { time }]) => ({ runId, startedAt: time }))
        .toSorted((left, right) => right.startedAt - left.startedAt);
    },
    async read(cluster, runId) {
      const records = (clusters.get(cluster)?.get(runId)?.lines ?? []).map((line): JournalRecord => JSON.parse(line));
      for (const record of records) refuseNewerFormat(record, runId, 1);
      return records;
    },
  };
}

export function createMemoryLocks(): LockStore {
  const owners = new Map<string, LockOwner>();
  return {
    async acquire(cluster, owner) {
      const present = owners.get(cluster);
      if (present) return { kind: 'taken', owner: present };

      owners.set(cluster, owner);
      const release = async (): Promise<void> => {
        if (owners.get(cluster) === owner) owners.delete(cluster);
      };

      return { kind: 'held', lock: { release } };
    },
  };
}

export function createMemoryDatabaseFile(path: string, initial?: Buffer): DatabaseFile {
  let content = initial;
  return {
    path,
    look: async () => content && { ...(await verifySnapshot([content], 'file')), takenAt: undefined, modifiedAt: 0 },
    async save(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      content = Buffer.concat(parts);
    },
    async *read() {
      if (content !== undefined) yield content;
    },
  };
}

export function createMemorySnapshots() {
  const kept: { readonly bytes: Buffer; readonly how: unknown }[] = [];
  const save = async (chunks: AsyncIterable<Uint8Array>, how?: unknown): Promise<string> =>
    `copy-${kept.push({ bytes: await buffer(chunks), how })}`;
  return { kept, save };
}

export function createMemoryNotes(): Notes {
  const texts = new Map<string, string>();
  return { read: async (name) => texts.get(name), write: async (name, text) => void texts.set(name, text) };
}
