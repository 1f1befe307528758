/** The lock of a cluster as a file, `<state>/<cluster>/lock`. */
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { isProcessAlive, tryFileLock } from '../base/file-lock.ts';
import { makeFolder } from '../base/written-file.ts';
import type { LockStore } from './lock.ts';
import { toPathSegment } from './paths.ts';

export interface FileLockOptions {
  readonly directory: string;
  /** Name of this machine: locks of other machines (a shared home directory) are never taken over. */
  readonly host: string;
  readonly isAlive?: (pid: number) => boolean;
  readonly isOnMacDisk?: (folder: string) => boolean;
}

export function createFileLocks(options: FileLockOptions): LockStore {
  return {
    async acquire(cluster, owner) {
      const folder = join(options.directory, toPathSegment(cluster));
      await makeFolder(folder, {
        mode: 0o700,
        hint: 'Ichor keeps locks and journals there. Set XDG_STATE_HOME to a writable directory.',
      });
      const path = join(folder, 'lock');
      const lock = await tryFileLock(path, owner, isOwnerGone(options));
      if (lock.kind === 'held') return { kind: 'held', lock: { release: lock.release } };

      return lock.owner.host === options.host ? lock : { ...lock, path };
    },
  };
}

/**
 * Decides whether a lock's owner has died. A Mac's host name changes with its network, so any lock on its internal disk counts as local,
 * unless a Linux container wrote it.
 */
export function isOwnerGone({
  directory,
  host,
  isAlive = isProcessAlive,
  isOnMacDisk = isOnOwnMacDisk,
}: FileLockOptions): Parameters<typeof tryFileLock>[2] {
  return (other, isReused, isOfLinux) =>
    (other.host === host || (!isOfLinux && isOnMacDisk(directory))) && (isReused || !isAlive(other.pid));
}

function isOnOwnMacDisk(folder: string): boolean {
  return process.platform === 'darwin' && statfsSync(folder).type === statfsSync('/').type;
}
