/**
 * Atomic file writes: a full disk or a killed run leaves the previous content. The content is first written to a temporary file beside the
 * target, so it must be safe to store on that disk.
 */
import { randomBytes } from 'node:crypto';
import { accessSync, constants, mkdirSync } from 'node:fs';
import { chmod, chown, link, lstat, open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { Stats } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { IchorError } from './errors.ts';
import { describeFileError } from './file-trouble.ts';

/**
 * Replaces the file, or the target of a symbolic link. Without `mode`, an existing file keeps its permissions and a new one gets the default.
 * Devices and pipes (`/dev/stdout`) are written to directly.
 */
export async function replaceFile(path: string, content: string | Uint8Array, mode?: number): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const present = await stat(target).catch(() => undefined);
  if (present !== undefined && !present.isFile() && !present.isDirectory()) return writeToDevice(path, content);

  const temporary = await writeTemporaryFile(target, content, { mode, present });
  try {
    await rename(temporary, target);
  } catch (cause) {
    await rm(temporary, { force: true });
    throw cannotWriteError(path, cause);
  }
}

/** Creates the file, or returns false if the path exists. If two processes race, only one succeeds. */
export async function createFile(path: string, content: string | Uint8Array, mode?: number): Promise<boolean> {
  // Skip even the temporary file if the path already exists.
  if ((await lstat(path).catch(() => undefined)) !== undefined) return false;

  const temporary = await writeTemporaryFile(path, content, { mode });
  try {
    await link(temporary, path);
    return true;
  } catch (cause) {
    if (hasCode(cause, 'EEXIST')) return false;
    throw cannotWriteError(path, cause);
  } finally {
    await rm(temporary, { force: true });
  }
}

export interface FolderRequest {
  readonly mode?: number;
  /** The error hint if the folder cannot be created. */
  readonly hint: string;
}

/** Creates the folder and any missing parents. */
export async function makeFolder(path: string, { mode, hint }: FolderRequest): Promise<void> {
  try {
    mkdirSync(path, { recursive: true, mode });
  } catch (cause) {
    const why = describeFileError(parentFolderError(path, cause));
    throw new IchorError('invalid-input', `the directory ${path} cannot be created: ${why}`, { hint, cause });
  }
}

/** On a read-only file system Node reports ENOENT. Probing the nearest existing parent gives the real error. */
function parentFolderError(path: string, cause: unknown): unknown {
  if (!hasCode(cause, 'ENOENT')) return cause;

  const above = dirname(path);
  try {
    accessSync(above, constants.W_OK);
    return cause;
  } catch (reason) {
    return hasCode(reason, 'ENOENT') && above !== path ? parentFolderError(above, reason) : reason;
  }
}

interface Permissions {
  readonly mode?: number;
  readonly present?: Stats;
}

async function writeTemporaryFile(
  path: string,
  content: string | Uint8Array,
  { mode, present }: Permissions,
): Promise<string> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}`);
  const exact = mode ?? (present === undefined ? undefined : present.mode & 0o777);

  try {
    const file = await open(temporary, 'wx', exact ?? 0o666);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }

    // The umask may have narrowed the mode, possibly locking out the owner, so set it exactly.
    if (exact !== undefined) await chmod(temporary, exact);
    // Preserve the file's owner under sudo. For other users chown may fail, which is harmless.
    if (present !== undefined) await chown(temporary, present.uid, present.gid).catch(() => undefined);
    return temporary;
  } catch (cause) {
    await rm(temporary, { force: true });
    throw cannotWriteError(path, cause);
  }
}

async function writeToDevice(path: string, content: string | Uint8Array): Promise<void> {
  try {
    // O_NONBLOCK makes a pipe without a reader fail instead of block.
    await using file = await open(path, constants.O_WRONLY | (constants.O_NONBLOCK ?? 0));
    await file.writeFile(content);
  } catch (cause) {
    throw cannotWriteError(path, cause);
  }
}

function cannotWriteError(path: string, cause: unknown): IchorError {
  return new IchorError('invalid-input', `${path} cannot be written: ${describeFileError(cause)}`, {
    hint: hasCode(cause, 'ENOSPC')
      ? 'Free some disk space, or choose another path. Any existing file is unchanged.'
      : `Check that the directory ${dirname(path)} exists and can be written to.`,
    cause,
  });
}

function hasCode(reason: unknown, code: string): boolean {
  return reason instanceof Error && 'code' in reason && reason.code === code;
}
