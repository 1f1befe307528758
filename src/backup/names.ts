/** The names of backups. A snapshot holds no time, so lists and retention go by these. */
import { timeInName } from '../store/snapshots.ts';
import type { BackupPlace, StoredFile } from './places/port.ts';

/** `automatic`: saved by Ichor before it changed the cluster. These have their own retention. */
export type BackupSource = 'ichor' | 'talos-backup' | 'automatic';

export interface ListedBackup extends Pick<StoredFile, 'name' | 'sizeBytes'> {
  /** What `backup verify` and `restore` take. */
  readonly location: string;
  readonly source: BackupSource;
  /** Milliseconds since the epoch. */
  readonly takenAt: number;
}

const OURS = /^(.+)-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z\.tar(?:\.age)?$/;
/** `CLUSTER-TIME.snap[.zst][.age]`, with the time in RFC 3339. */
const TALOS_BACKUP = /^(.+)-(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d))\.snap(?:\.zst)?(?:\.age)?$/;

/** `home-2026-03-04T05-06-07Z.tar.age`: without colons, which shares and USB drives refuse. */
export function backupName(cluster: string, takenAt: number, isEncrypted: boolean): string {
  const time = new Date(takenAt).toISOString().slice(0, 19).replaceAll(':', '-');
  return `${cluster}-${time}Z.tar${isEncrypted ? '.age' : ''}`;
}

/** Undefined for a name that neither Ichor nor talos-backup gives. Automatic copies name no cluster: each has a folder of its own. */
export function parseBackupName(
  name: string,
): { readonly cluster?: string; readonly source: BackupSource; readonly takenAt: number } | undefined {
  const [, ours, day, ...clock] = OURS.exec(name) ?? [];
  const [, theirs, time = ''] = TALOS_BACKUP.exec(name) ?? [];
  const cluster = ours ?? theirs;
  const takenAt =
    cluster === undefined ? timeInName(name) : Date.parse(ours === undefined ? time : `${day}T${clock.join(':')}Z`);
  if (takenAt === undefined || Number.isNaN(takenAt)) return undefined;
  if (cluster === undefined) return { source: 'automatic', takenAt };
  return { cluster, source: ours === undefined ? 'talos-backup' : 'ichor', takenAt };
}

/** The backups of one cluster, or of all, newest first. Opens none of them. */
export async function backupsIn(place: BackupPlace, cluster: string | undefined): Promise<readonly ListedBackup[]> {
  return (await place.list())
    .flatMap((file) => {
      const named = parseBackupName(file.name);
      if (named === undefined || (cluster !== undefined && (named.cluster ?? cluster) !== cluster)) return [];
      return [
        {
          name: file.name,
          sizeBytes: file.sizeBytes,
          location: place.locate(file.name),
          source: named.source,
          takenAt: named.takenAt,
        },
      ];
    })
    .toSorted(newestFirst);
}

export function newestFirst(one: Pick<ListedBackup, 'takenAt'>, other: Pick<ListedBackup, 'takenAt'>): number {
  return other.takenAt - one.takenAt;
}

/** `2026-03-04 05:06 UTC` */
export function timeText(time: number): string {
  return `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** In the largest unit that fits at least twice: `90 minutes`, `36 hours`, `9 days`. */
export function ageText(ms: number): string {
  const minutes = Math.max(0, Math.floor(ms / 60_000));
  if (minutes >= 2 * 1440) return `${Math.floor(minutes / 1440)} days`;
  if (minutes >= 120) return `${Math.floor(minutes / 60)} hours`;
  return minutes === 1 ? '1 minute' : `${minutes} minutes`;
}
