/**
 * A temporary credentials file for one run of another program. It is on tmpfs if possible, readable only by its owner, and deleted when the
 * program ends. The next run removes files left by a killed one.
 */
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createScratchFolder, MEMORY_FOLDER, removeAbandonedFolders } from './scratch-folder.ts';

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

const SCRATCH = { prefix: 'ichor-credentials-', maxAgeMs: CREDENTIALS_TTL_MS };
/** The file system type of tmpfs, from linux/magic.h. */
const TMPFS = 0x01021994;

export function writeCredentialsFile(
  content: string,
  { env, folders = defaultFolders(env) }: CredentialsFileOptions,
): CredentialsFile {
  removeAbandonedFolders(SCRATCH, folders);
  const place = folders.find(isInMemory) ?? tmpdir();

  const own = createScratchFolder(place, SCRATCH);
  const path = join(own, 'config');
  writeFileSync(path, content, { mode: 0o600, flag: 'wx' });
  return { path, remove: () => rmSync(own, { recursive: true, force: true }) };
}

function defaultFolders(env: CredentialsFileOptions['env']): readonly string[] {
  const { XDG_RUNTIME_DIR: runtime = '' } = env;
  return [...(runtime === '' ? [] : [runtime]), MEMORY_FOLDER, tmpdir()];
}

function isInMemory(folder: string): boolean {
  try {
    return statfsSync(folder).type === TMPFS;
  } catch {
    return false;
  }
}
