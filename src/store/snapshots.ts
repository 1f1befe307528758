/** Backups that Ichor makes before an upgrade of control planes, of which the last three are kept, or before a recovery. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { segmentOf } from './paths.ts';
import { writeStreamed } from './streamed-file.ts';

export interface SnapshotStore {
  /** Resolves with the path of the new file. */
  save(chunks: AsyncIterable<Uint8Array>, how?: SnapshotOccasion): Promise<string>;
}

export interface SnapshotOccasion {
  /** Of these only the last is kept, so that retries push out no copy from before the upgrade. */
  readonly isResumed?: boolean;
  /** The nodes are about to lose this data, so the copy is never deleted, and deletes no other. */
  readonly isBeforeRecovery?: boolean;
  /** The same for a rebuild or destroy. */
  readonly isBeforeWipe?: boolean;
}

export interface SnapshotFiles {
  readonly directory: string;
  readonly cluster: string;
  readonly now: () => Date;
  /** Makes a backup of the snapshot. */
  readonly pack: (
    snapshot: AsyncIterable<Uint8Array>,
    how: { readonly takenAt: number; readonly isEncrypted: boolean },
  ) => AsyncIterable<Uint8Array>;
  /** Encrypts it; undefined where the secrets of the cluster are not encrypted either. */
  readonly seal: () => Promise<((chunks: AsyncIterable<Uint8Array>) => Promise<AsyncIterable<Uint8Array>>) | undefined>;
}

const KEPT = 3;
/** A copy that a person has put beside them has another name, and stays. Earlier versions saved the snapshot alone, as `.db`. */
const OWN = /^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d(-resumed)?\.(db|tar)(\.age)?(\.part)?$/;

/** When a copy was taken, in milliseconds since the epoch; undefined for a name that Ichor did not give. */
export function timeInName(name: string): number | undefined {
  const [, day, time] = /^etcd-(\d{4}-\d\d-\d\d)T(\d\d-\d\d-\d\d)[-.]/.exec(name) ?? [];
  const at = Date.parse(`${day}T${time?.replaceAll('-', ':')}Z`);
  return Number.isNaN(at) ? undefined : at;
}

export function createSnapshotFiles({ directory, cluster, now, pack, seal }: SnapshotFiles): SnapshotStore {
  return {
    async save(chunks, { isResumed = false, isBeforeRecovery = false, isBeforeWipe = false } = {}) {
      const folder = join(directory, 'snapshots', segmentOf(cluster));
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const sealed = await seal();
      const takenAt = now();
      const time = takenAt.toISOString().slice(0, 19).replaceAll(':', '-');
      const lasting = isBeforeRecovery ? '-before-recovery' : isBeforeWipe ? '-before-wipe' : undefined;
      const occasion = lasting ?? (isResumed ? '-resumed' : '');
      const path = join(folder, `etcd-${time}${occasion}.tar${sealed === undefined ? '' : '.age'}`);
      const backup = pack(chunks, { takenAt: takenAt.getTime(), isEncrypted: sealed !== undefined });
      await writeStreamed(path, sealed === undefined ? backup : await sealed(backup));
      if (lasting !== undefined) return path;
      // The new one stays also where the clock was set back.
      const names = (await readdir(folder)).filter((name) => OWN.test(name) && name !== basename(path)).toSorted();
      // Killed runs leave the part that they had.
      const isWhole = (name: string): boolean => !name.endsWith('.part');
      const firsts = names.filter((name) => isWhole(name) && !name.includes('-resumed'));
      const kept = firsts.slice(isResumed ? -KEPT : 1 - KEPT);
      const old = names.filter((name) => !kept.includes(name));
      for (const name of old) await rm(join(folder, name), { force: true });
      return path;
    },
  };
}
