/** A lock between processes: a file that only one can create, with its owner in it. A lock whose owner is gone is taken over. */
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
  /** `ichor apply` */
  readonly command: string;
}

export type FileLock =
  /** More than one `release` does no harm. */
  | { readonly kind: 'held'; readonly release: () => Promise<void> }
  | { readonly kind: 'taken'; readonly owner: LockOwner };

/** The folder must exist. Does not wait. `isReused`: another process of this computer has the number of the owner. `isOfLinux`: the owner ran on Linux. */
export async function tryFileLock(
  path: string,
  owner: LockOwner,
  isGone: (owner: LockOwner, isReused: boolean, isOfLinux: boolean) => boolean,
): Promise<FileLock> {
  const marked = markOf(owner.pid);
  const own: Entry = { v: 1, ...owner, id: randomUUID(), ...(marked !== undefined && { process: marked }) };
  for (let attempt = 0; attempt < 3; attempt += 1) {
    if (await create(path, own)) return { kind: 'held', release: () => release(path, own) };
    const present = await readEntry(path);
    if (present === undefined) continue;
    const { v: _v, id: _id, process: mark, ...other } = present;
    const now = markOf(other.pid);
    if (!isGone(other, mark !== undefined && now !== undefined && mark !== now, mark !== undefined))
      return { kind: 'taken', owner: other };
    await setAside(path, present);
  }
  throw new IchorError('refused', `the lock ${path} changes hands all the time`, {
    hint: 'Are several runs being started at once? Try again.',
  });
}

export function isProcessAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (reason) {
    // Somebody else's process is alive as well.
    return codeOf(reason) === 'EPERM';
  }
}

interface Entry extends LockOwner {
  /** Absent in locks of earlier versions. */
  readonly v?: 1;
  /** One process may want the same lock twice. Absent in locks of earlier versions. */
  readonly id?: string;
  /** Absent also where the system does not say. */
  readonly process?: string;
}

/** Tells a process from a later one with its number: the boot, and the moment in it at which the process began (proc(5)). Linux only. */
function markOf(pid: number): string | undefined {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The name of the program, in brackets, may hold anything.
    const start = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
    return start === undefined ? undefined : `${boot} ${start}`;
  } catch {
    return undefined;
  }
}

/** Written to a file beside it, which is then linked: nobody may find a lock without its owner. */
async function create(path: string, own: Entry): Promise<boolean> {
  const draft = `${path}.${own.id}`;
  await writeFile(draft, JSON.stringify(own), { mode: 0o600 });
  try {
    await link(draft, path);
    return true;
  } catch (reason) {
    if (codeOf(reason) === 'EEXIST') return false;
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
    if (codeOf(reason) === 'ENOENT') return undefined;
    throw reason;
  }
  const value = parsed(text);
  refuseNewerFormat(value, path, 1);
  if (isEntry(value)) return value;
  // Earlier versions wrote the process id alone into the locks of downloads.
  if (typeof value === 'number') return { pid: value, host: '', since: 0, command: 'ichor' };
  throw new IchorError('invalid-input', `${path} is no lock of this version of Ichor`, {
    hint: 'If no other run is going on, delete it.',
  });
}

/** Moved away first, so that of two who find the same dead owner only one removes it, and never a lock that was taken meanwhile. */
async function setAside(path: string, dead: Entry): Promise<void> {
  const aside = `${path}.dead.${randomUUID()}`;
  try {
    await rename(path, aside);
  } catch (reason) {
    if (codeOf(reason) === 'ENOENT') return;
    throw reason;
  }
  const moved = await readEntry(aside);
  if (!isSame(moved, dead)) await link(aside, path).catch(() => undefined);
  await rm(aside, { force: true });
}

async function release(path: string, own: Entry): Promise<void> {
  if (isSame(await readEntry(path), own)) await rm(path, { force: true });
}

function isSame(left: Entry | undefined, right: Entry): boolean {
  return left?.id === right.id && left?.pid === right.pid && left.since === right.since;
}

/** A power cut may leave an empty file. */
function parsed(text: string): unknown {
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

function codeOf(reason: unknown): string | undefined {
  return reason instanceof Error && 'code' in reason && typeof reason.code === 'string' ? reason.code : undefined;
}
