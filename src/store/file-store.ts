/** The default store, in a local folder. */
import { readFile, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { pollUntil } from '../base/poll.ts';
import { IchorError } from '../base/errors.ts';
import { tryFileLock } from '../base/file-lock.ts';
import { wallClock } from '../base/system.ts';
import { makeFolder, replaceFile } from '../base/written-file.ts';
import { createFileJournal } from './file-journal.ts';
import { createFileLocks, isOwnerGone } from './file-lock.ts';
import { createFileNotes } from './notes.ts';
import { toPathSegment } from './paths.ts';
import type { Store } from './port.ts';
import { recordText, recordValue, type Records } from './records.ts';

export function createFileStore(directory: string): Store {
  return {
    place: directory,
    isShared: false,
    locks: createFileLocks({ directory, host: hostname() }),
    journal: createFileJournal(directory),
    notes: (cluster) => createFileNotes(directory, cluster),
    records: createFileRecords(directory),
  };
}

/** Stores records in `<state>/<cluster>/records/NAME.json`. */
function createFileRecords(directory: string): Records {
  const pathOf = (cluster: string, name: string): string =>
    join(directory, toPathSegment(cluster), 'records', `${toPathSegment(name)}.json`);
  let last: Promise<unknown> = Promise.resolve();

  return {
    async read(cluster, name) {
      const path = pathOf(cluster, name);
      return recordValue(await readFileIfExists(path), path);
    },
    update(cluster, name, change) {
      const path = pathOf(cluster, name);
      const updated = last.then(() =>
        whileLocked(path, async () => {
          const before = await readFileIfExists(path);
          const value = change(recordValue(before, path));
          const text = recordText(value, name);
          if (text === undefined) await rm(path, { force: true });
          else if (text !== before) await replaceFile(path, text, 0o600);
          return value;
        }),
      );
      last = updated.catch(() => undefined);

      return updated;
    },
  };
}

const PAUSE_MS = 20;
const LOCK_WAIT_MS = 30_000;

async function whileLocked<Result>(path: string, task: () => Promise<Result>): Promise<Result> {
  await makeFolder(dirname(path), { mode: 0o700, hint: 'Set XDG_STATE_HOME to a writable directory.' });
  const clock = wallClock;
  const owner = { pid: process.pid, host: hostname(), since: clock.now(), command: 'ichor' };

  const lock = await pollUntil(
    () => tryFileLock(`${path}.lock`, owner, isOwnerGone({ directory: dirname(path), host: owner.host })),
    ({ kind }) => kind === 'held',
    { clock, withinMs: LOCK_WAIT_MS, pauseMs: PAUSE_MS },
  );
  if (lock.kind === 'held') return task().finally(lock.release);

  throw new IchorError('refused', `${path} cannot be changed: another process keeps it locked`, {
    hint: `If no other Ichor is running, delete ${path}.lock.`,
  });
}

function readFileIfExists(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((reason: unknown) => {
    if (reason instanceof Error && 'code' in reason && reason.code === 'ENOENT') return undefined;
    throw reason;
  });
}
