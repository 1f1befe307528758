/**
 * A temporary credentials file for one run of another program. It is on tmpfs if possible, readable only by its owner, and deleted when the
 * program ends. The next run removes files left by a killed one.
 */
import { lstatSync, mkdtempSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isProcessAlive } from '../base/file-lock.ts';
import { wallClock } from '../base/system.ts';

/** The lifetime of the credentials. Older files are useless and can be removed. */
export const CREDENTIALS_TTL_MS = 15 * 60_000;

export interface CredentialsFile {
  readonly path: string;
  remove(): void;
}

export interface CredentialsFileOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Candidate folders in order of preference. Default: the system's runtime and temporary folders. */
  readonly folders?: readonly string[];
}

const PREFIX = 'ichor-credentials-';
/** The file system type of tmpfs, from linux/magic.h. */
const TMPFS = 0x01021994;

export function writeCredentialsFile(
  content: string,
  { env, folders = defaultFolders(env) }: CredentialsFileOptions,
): CredentialsFile {
  for (const folder of folders) removeAbandonedFiles(folder);
  const place = folders.find(isInMemory) ?? tmpdir();

  // The pid in the name lets a later run detect that the file is abandoned.
  const own = mkdtempSync(join(place, `${PREFIX}${process.pid}-`));
  const path = join(own, 'config');
  writeFileSync(path, content, { mode: 0o600, flag: 'wx' });
  return { path, remove: () => rmSync(own, { recursive: true, force: true }) };
}

function defaultFolders(env: CredentialsFileOptions['env']): readonly string[] {
  const { XDG_RUNTIME_DIR: runtime = '' } = env;
  return [...(runtime === '' ? [] : [runtime]), '/dev/shm', tmpdir()];
}

function isInMemory(folder: string): boolean {
  try {
    return statfsSync(folder).type === TMPFS;
  } catch {
    return false;
  }
}

function removeAbandonedFiles(folder: string): void {
  for (const name of namesIn(folder)) {
    const pid = new RegExp(`^${PREFIX}(\\d+)-`).exec(name)?.[1];
    if (pid === undefined) continue;

    const path = join(folder, name);
    const found = lstatSync(path, { throwIfNoEntry: false });

    // Skip other users' files.
    if (found?.isDirectory() !== true || found.uid !== process.getuid?.()) continue;

    if (!isProcessAlive(Number(pid)) || wallClock.now() - found.mtimeMs > CREDENTIALS_TTL_MS)
      rmSync(path, { recursive: true, force: true });
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
