/** Backups that Ichor makes before an upgrade of control planes, of which the last three are kept, or before a recovery. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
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
  /** The place for copies where `directory` would lose them. Rejects where there is none. */
  readonly elsewhere?: (isEncrypted: boolean) => Promise<SnapshotPlace | undefined>;
}

export interface SnapshotPlace {
  locate(name: string): string;
  list(): Promise<readonly { readonly name: string }[]>;
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  remove(name: string): Promise<void>;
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

export function createSnapshotFiles(files: SnapshotFiles): SnapshotStore {
  const { directory, cluster, now, pack, seal, elsewhere } = files;
  return {
    async save(chunks, { isResumed = false, isBeforeRecovery = false, isBeforeWipe = false } = {}) {
      const sealed = await seal();
      const place =
        (await elsewhere?.(sealed !== undefined)) ??
        (await openFolder(join(directory, 'snapshots', segmentOf(cluster))));
      const takenAt = now();
      const time = takenAt.toISOString().slice(0, 19).replaceAll(':', '-');
      const lasting = isBeforeRecovery ? '-before-recovery' : isBeforeWipe ? '-before-wipe' : undefined;
      const occasion = lasting ?? (isResumed ? '-resumed' : '');
      const own = `etcd-${time}${occasion}.tar${sealed === undefined ? '' : '.age'}`;
      const path = place.locate(own);
      const backup = pack(chunks, { takenAt: takenAt.getTime(), isEncrypted: sealed !== undefined });
      await place.write(own, sealed === undefined ? backup : await sealed(backup));
      if (lasting !== undefined) return path;
      // The new one stays also where the clock was set back.
      const names = (await place.list())
        .map(({ name }) => name)
        .filter((name) => OWN.test(name) && name !== own)
        .toSorted();
      // Killed runs leave the part that they had.
      const isWhole = (name: string): boolean => !name.endsWith('.part');
      const firsts = names.filter((name) => isWhole(name) && !name.includes('-resumed'));
      const kept = firsts.slice(isResumed ? -KEPT : 1 - KEPT);
      const old = names.filter((name) => !kept.includes(name));
      for (const name of old) await place.remove(name);
      return path;
    },
  };
}

async function openFolder(folder: string): Promise<SnapshotPlace> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return {
    locate: (name) => join(folder, name),
    list: async () => (await readdir(folder)).map((name) => ({ name })),
    write: (name, chunks) => writeStreamed(join(folder, name), chunks),
    remove: (name) => rm(join(folder, name), { force: true }),
  };
}
