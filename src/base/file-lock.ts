/** An inter-process lock: an exclusively created file that names its owner. A lock whose owner has died is taken over. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { link, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { IchorError } from './errors.ts';
import { refuseNewerFormat } from './format-version.ts';
import { isRecord } from './record.ts';

export interface LockOwner {
  readonly pid: number;
  readonly host: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
  /** The command that holds the lock, such as `ichor apply`. */
  readonly command: string;
}

export type FileLock =
  /** `release` is idempotent. */
  | { readonly kind: 'held'; readonly release: () => Promise<void> }
  | { readonly kind: 'taken'; readonly owner: LockOwner };

/**
 * Tries to take the lock without waiting. The folder must exist. `isGone` decides whether the current owner has died.
 * Its `isReused` argument means that another local process now has the owner's pid, and `isOfLinux` that the owner ran on Linux.
 */
export async function tryFileLock(
  path: string,
  owner: LockOwner,
  isGone: (owner: LockOwner, isReused: boolean, isOfLinux: boolean) => boolean,
): Promise<FileLock> {
  const marked = processIdentity(owner.pid);
  const own: Entry = { v: 1, ...owner, id: randomUUID(), process: marked };

  for (let attempt = 0; attempt < 3; attempt += 1) {
    if (await create(path, own)) return { kind: 'held', release: () => release(path, own) };

    const present = await readEntry(path);
    if (present === undefined) continue;

    const { v: _v, id: _id, process: mark, ...other } = present;
    const now = processIdentity(other.pid);
    if (!isGone(other, mark !== undefined && now !== undefined && mark !== now, mark !== undefined))
      return { kind: 'taken', owner: other };

    await removeStaleLock(path, present);
  }

  throw new IchorError('refused', `the lock ${path} keeps being taken by other processes`, {
    hint: 'Are several runs being started at once? Try again.',
  });
}

export function isProcessAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (reason) {
    // EPERM means that the process exists but belongs to another user.
    return systemErrorCode(reason) === 'EPERM';
  }
}

interface Entry extends LockOwner {
  /** The format version. Absent in lock files from earlier Ichor versions. */
  readonly v?: 1;
  /** Distinguishes two attempts by the same process. Absent in locks of earlier versions. */
  readonly id?: string;
  /** The result of `processIdentity`. Absent in locks of earlier versions, and on systems other than Linux. */
  readonly process?: string;
}

/** Identifies a process despite pid reuse, by boot id and start time (proc(5)). Linux only. */
function processIdentity(pid: number): string | undefined {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // Split after the last parenthesis, because the program name before it may contain any character.
    const start = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
    return start === undefined ? undefined : `${boot} ${start}`;
  } catch {
    return undefined;
  }
}

/** Writes a temporary file and hard-links it, so that the lock file is never seen without its owner. */
async function create(path: string, own: Entry): Promise<boolean> {
  const draft = `${path}.${own.id}`;
  await writeFile(draft, JSON.stringify(own), { mode: 0o600 });

  try {
    await link(draft, path);
    return true;
  } catch (reason) {
    if (systemErrorCode(reason) === 'EEXIST') return false;
    throw reason;
  } finally {
    await rm(draft, { force: true });
  }
}

async function readEntry(path: string): Promise<Entry | undefined> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (reason) {
    if (systemErrorCode(reason) === 'ENOENT') return undefined;
    throw reason;
  }

  const value = tryParseJson(text);
  refuseNewerFormat(value, path, 1);
  if (isEntry(value)) return value;

  // Download locks written by earlier versions contain only the process id.
  if (typeof value === 'number') return { pid: value, host: '', since: 0, command: 'ichor' };

  throw new IchorError('invalid-input', `${path} is not a lock file that this version of Ichor can read`, {
    hint: 'If no other run is active, delete the lock file.',
  });
}

/**
 * Removes a dead owner's lock. The file is renamed first, so that only one of two competing processes removes it, and a lock that was taken
 * meanwhile can be put back.
 */
async function removeStaleLock(path: string, dead: Entry): Promise<void> {
  const aside = `${path}.dead.${randomUUID()}`;
  try {
    await rename(path, aside);
  } catch (reason) {
    if (systemErrorCode(reason) === 'ENOENT') return;
    throw reason;
  }

  const moved = await readEntry(aside);
  if (!isSameLock(moved, dead)) await link(aside, path).catch(() => undefined);
  await rm(aside, { force: true });
}

async function release(path: string, own: Entry): Promise<void> {
  if (isSameLock(await readEntry(path), own)) await rm(path, { force: true });
}

function isSameLock(left: Entry | undefined, right: Entry): boolean {
  return left?.id === right.id && left?.pid === right.pid && left.since === right.since;
}

/** Returns undefined for invalid JSON, such as the empty file that a power cut may leave. */
function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function isEntry(value: unknown): value is Entry {
  return (
    isRecord(value) &&
    typeof value['pid'] === 'number' &&
    typeof value['host'] === 'string' &&
    typeof value['since'] === 'number' &&
    typeof value['command'] === 'string'
  );
}

function systemErrorCode(reason: unknown): string | undefined {
  return reason instanceof Error && 'code' in reason && typeof reason.code === 'string' ? reason.code : undefined;
}
