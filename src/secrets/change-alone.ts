/** Locks a file during a read-modify-write, so that concurrent commands do not lose each other's changes. */
import { realpath } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { IchorError } from '../base/errors.ts';
import { isProcessAlive, tryFileLock, type LockOwner } from '../base/file-lock.ts';
import { wallClock, monotonic, sleep } from '../base/system.ts';

/** `work` reads the file and replaces it. */
export async function withFileEditLock<Result>(path: string, work: () => Promise<Result>): Promise<Result> {
  const release = await lockBeside(await realpath(path).catch(() => path));
  try {
    return await work();
  } finally {
    await release?.();
  }
}

const MAX_WAIT_MS = 10_000;
const POLL_INTERVAL_MS = 20;

/** Returns undefined if the lock cannot be acquired. The change then goes ahead unlocked instead of failing. */
async function lockBeside(path: string): Promise<(() => Promise<void>) | undefined> {
  const clock = wallClock;
  const own = { pid: process.pid, host: hostname(), since: clock.now(), command: 'ichor' };
  const isGone = ({ pid, host }: LockOwner, isReused: boolean): boolean =>
    host === own.host && (isReused || !isProcessAlive(pid));
  const deadline = monotonic(clock) + MAX_WAIT_MS;

  while (monotonic(clock) < deadline) {
    try {
      const lock = await tryFileLock(join(dirname(path), `.${basename(path)}.lock`), own, isGone);
      if (lock.kind === 'held') return lock.release;
    } catch (reason) {
      // `refused` means contention, so retry. Any other error means that the folder is missing or not writable.
      if (!(reason instanceof IchorError && reason.code === 'refused')) return undefined;
    }
    await sleep(clock, POLL_INTERVAL_MS);
  }

  return undefined;
}
