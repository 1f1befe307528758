/** Writes rendered configs to a folder, all or nothing. The files have mode 0600, since they contain secrets. */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  fchmodSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import { ensurePrivateFolder } from '../../secrets/private-file.ts';

export interface ConfigFile {
  /** Relative to the output folder. */
  readonly path: string;
  readonly config: string;
}

/**
 * Returns the number of configs, and skips unchanged files. Each config goes to a temporary file, and all are renamed at the end, so a render
 * error leaves the folder unchanged and readers never see a partial file. There is no fsync: it took 4.5 ms per file (ext4 on a virtual disk),
 * or 4.5 s for 1,000 nodes that render in 1 s, and lost files can be rendered again. Calls are synchronous, which is faster than the thread
 * pool for a thousand small files.
 */
export async function writeConfigs(folder: string, configs: Iterable<ConfigFile>): Promise<number> {
  const mark = randomBytes(6).toString('hex');
  const links = new Map<string, ReadonlySet<string>>();
  const pending: Replacement[] = [];
  let count = 0;

  try {
    for (const file of configs) {
      const path = join(folder, file.path);
      let known = links.get(dirname(path));

      if (known === undefined) {
        await ensurePrivateFolder(dirname(path));
        known = withWriteError(path, () => linksIn(dirname(path)));
        links.set(dirname(path), known);
      }

      const target = known.has(path) ? withWriteError(path, () => realpathSync(path)) : path;
      const content = Buffer.from(file.config);
      if (!isUpToDate(target, content))
        pending.push(withWriteError(path, () => prepareFile({ path, target }, content, mark)));
      count += 1;
    }

    for (const { path, temporary, target } of pending) withWriteError(path, () => renameSync(temporary, target));
    return count;
  } catch (reason) {
    for (const { temporary } of pending) rmSync(temporary, { force: true });
    throw reason;
  }
}

interface Replacement {
  readonly path: string;
  readonly temporary: string;
  readonly target: string;
}

/** Lists a folder's symlinks. They are preserved, and their targets are replaced. */
function linksIn(folder: string): ReadonlySet<string> {
  const entries = readdirSync(folder, { withFileTypes: true });
  return new Set(entries.flatMap((entry) => (entry.isSymbolicLink() ? [join(folder, entry.name)] : [])));
}

/** True if the file already has this content and mode 0600. */
function isUpToDate(path: string, content: Buffer): boolean {
  try {
    const file = statSync(path, { throwIfNoEntry: false });
    const isAlike = file?.isFile() === true && file.size === content.length && (file.mode & 0o777) === 0o600;
    return isAlike && readFileSync(path).equals(content);
  } catch {
    // The write that follows reports the error.
    return false;
  }
}

function prepareFile({ path, target }: Omit<Replacement, 'temporary'>, content: Buffer, mark: string): Replacement {
  const temporary = join(dirname(target), `.${basename(target)}.${mark}`);
  try {
    writeNew(temporary, content);
  } catch (reason) {
    rmSync(temporary, { force: true });
    throw reason;
  }

  return { path, temporary, target };
}

function writeNew(path: string, bytes: Buffer): void {
  const file = openSync(path, 'wx', 0o600);
  try {
    // Set the mode explicitly, since a strict umask could lock out the owner.
    fchmodSync(file, 0o600);
    let written = 0;
    while (written < bytes.length) written += writeSync(file, bytes, written);
  } finally {
    closeSync(file);
  }
}

function withWriteError<Result>(path: string, step: () => Result): Result {
  try {
    return step();
  } catch (cause) {
    throw new IchorError('invalid-input', `${path} cannot be written: ${messageOf(cause)}`, {
      hint: `Check that the directory ${dirname(path)} exists and can be written to.`,
      cause,
    });
  }
}
