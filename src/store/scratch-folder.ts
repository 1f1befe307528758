/** Private temporary folders for secrets. The name has the id of the owner's process, so that a later run can remove what a killed one has left. */
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isProcessAlive } from '../base/file-lock.ts';
import { wallClock } from '../base/system.ts';

export const MEMORY_FOLDER = '/dev/shm';

export interface ScratchKind {
  readonly prefix: string;
  /** An older folder is abandoned, even if some process has its id. */
  readonly maxAgeMs: number;
}

/** The decrypted etcd database of `restore --rehearse`. */
export const REHEARSAL_SCRATCH: ScratchKind = { prefix: 'ichor-rehearsal-', maxAgeMs: 60 * 60_000 };

export function createScratchFolder(place: string, { prefix }: ScratchKind): string {
  return mkdtempSync(join(place, `${prefix}${process.pid}-`));
}

const PROGRAM_FILE = 'program.pid';

/** Notes a program that has the folder among its arguments, and that would outlive a killed Ichor. */
export function noteProgram(folder: string, pid: number): void {
  writeFileSync(join(folder, PROGRAM_FILE), String(pid));
}

export function removeAbandonedFolders(
  { prefix, maxAgeMs }: ScratchKind,
  places: readonly string[] = [MEMORY_FOLDER, tmpdir()],
): void {
  // Ichor up to 0.8.0 put no id into the name of a rehearsal's folder.
  const pattern = new RegExp(`^${prefix}(?:(\\d+)-)?[A-Za-z\\d]{6}$`);

  for (const place of places)
    for (const name of namesIn(place).filter((one) => pattern.test(one))) {
      const path = join(place, name);
      const found = lstatSync(path, { throwIfNoEntry: false });

      // Skip other users' files.
      if (found?.isDirectory() !== true || found.uid !== process.getuid?.()) continue;

      const pid = pattern.exec(name)?.[1];
      const hasEnded = pid !== undefined && !isProcessAlive(Number(pid));
      if (!hasEnded && wallClock.now() - found.mtimeMs <= maxAgeMs) continue;

      endProgram(path);
      rmSync(path, { recursive: true, force: true, maxRetries: 3 });
    }
}

/** The id may belong to another process by now, so its arguments must name the folder. Only Linux shows them here. */
function endProgram(folder: string): void {
  try {
    const pid = Number(readFileSync(join(folder, PROGRAM_FILE), 'utf8'));
    if (readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`=${folder}\0`)) process.kill(pid, 'SIGKILL');
  } catch {
    // There was no program, or it has ended.
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
