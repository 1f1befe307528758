/** File names of backups. A snapshot holds no timestamp, so listings and retention use the time in the name. */
import { IchorError } from '../base/errors.ts';
import { counted } from '../base/plural.ts';
import { markerName } from './missing-key.ts';
import type { BackupPlace, StoredFile } from './places/port.ts';

/**
 * An `automatic` backup was saved by a run before it changed the cluster, and a `daily` one belongs to a cluster without backup settings. Each
 * of the two has its own retention.
 */
export type BackupSource = 'ichor' | 'talos-backup' | 'automatic' | 'daily';

export interface ListedBackup extends Pick<StoredFile, 'name' | 'sizeBytes'> {
  /** The path or URL to pass to `backup verify` and `restore`. */
  readonly location: string;
  readonly source: BackupSource;
  /** Milliseconds since the epoch. */
  readonly takenAt: number;
  /** True if the backup's secrets bundle is known not to decrypt its Secrets. Schedules, age checks and retention ignore such a backup. */
  readonly isMissingKey?: boolean;
}

const ICHOR_BACKUP = /^(.+)-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z\.tar(?:\.age)?$/;
/** `CLUSTER-TIME.snap[.zst][.age]`, with the time in RFC 3339. */
const TALOS_BACKUP = /^(.+)-(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d))\.snap(?:\.zst)?(?:\.age)?$/;
const DAILY_BACKUP = /^etcd-[\dT-]+-daily\.tar\.age$/;

/** How far the clock of the computer that took a backup may be ahead. */
const CLOCK_SKEW_MS = 86_400_000;

/** `home-2026-03-04T05-06-07Z.tar.age`. The name has no colons, because network shares and USB drives reject them. */
export function backupName(cluster: string, takenAt: number, isEncrypted: boolean): string {
  return `${cluster}-${timeForName(takenAt)}Z.tar${isEncrypted ? '.age' : ''}`;
}

/** `2026-03-04T05-06-07`, in UTC. */
export function timeForName(time: number): string {
  return new Date(time).toISOString().slice(0, 19).replaceAll(':', '-');
}

/**
 * Undefined unless the name has Ichor's or talos-backup's format. The names of automatic copies omit the cluster, since each cluster has its
 * own folder.
 */
export function parseBackupName(
  name: string,
): { readonly cluster?: string; readonly source: BackupSource; readonly takenAt: number } | undefined {
  const [, ours, day, ...clock] = ICHOR_BACKUP.exec(name) ?? [];
  const [, theirs, time = ''] = TALOS_BACKUP.exec(name) ?? [];
  const cluster = ours ?? theirs;
  const takenAt =
    cluster === undefined ? parseCopyTime(name) : Date.parse(ours === undefined ? time : `${day}T${clock.join(':')}Z`);
  if (Number.isNaN(takenAt)) return undefined;
  if (cluster === undefined) return { source: DAILY_BACKUP.test(name) ? 'daily' : 'automatic', takenAt };

  return { cluster, source: ours === undefined ? 'talos-backup' : 'ichor', takenAt };
}

/** Reads the timestamp from an automatic copy's file name. Returns NaN for any other name. */
function parseCopyTime(name: string): number {
  const [, day, time] = /^etcd-(\d{4}-\d\d-\d\d)T(\d\d-\d\d-\d\d)[-.]/.exec(name) ?? [];
  return Date.parse(`${day}T${time?.replaceAll('-', ':')}Z`);
}

/** Lists the backups of one cluster (or of all clusters), newest first, without opening any file. */
export async function backupsIn(place: BackupPlace, cluster: string | undefined): Promise<readonly ListedBackup[]> {
  const files = await place.list();
  const names = new Set(files.map(({ name }) => name));

  return files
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
          isMissingKey: names.has(markerName(file.name)) || undefined,
        },
      ];
    })
    .toSorted(newestFirst);
}

/** Says why a listed file is known to be no usable backup. */
export function backupDefect({ sizeBytes, isMissingKey }: ListedBackup): 'empty' | 'key missing' | undefined {
  if (sizeBytes === 0) return 'empty';

  return isMissingKey === true ? 'key missing' : undefined;
}

/** `ichor`, or `ichor (empty)` for a backup with a defect. */
export function sourceText(backup: ListedBackup, source: string = backup.source): string {
  const defect = backupDefect(backup);

  return defect === undefined ? source : `${source} (${defect})`;
}

export function goodBackups(backups: readonly ListedBackup[]): readonly ListedBackup[] {
  return backups.filter((backup) => backupDefect(backup) === undefined);
}

/** The backup whose age all views report. One that is dated far ahead is ignored, since it would hide a schedule that has stopped. */
export function newestGoodBackup(backups: readonly ListedBackup[], now: number): ListedBackup | undefined {
  return goodBackups(backups).find(({ takenAt }) => takenAt <= now + CLOCK_SKEW_MS);
}

export function newestFirst(one: Pick<ListedBackup, 'takenAt'>, other: Pick<ListedBackup, 'takenAt'>): number {
  return other.takenAt - one.takenAt;
}

/** `2026-03-04 05:06 UTC` */
export function timeText(time: number): string {
  return `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** Formats an age in the largest unit that fits at least twice: `90 minutes`, `36 hours`, `9 days`. */
export function ageText(ms: number): string {
  const minutes = Math.max(0, Math.floor(ms / 60_000));
  if (minutes >= 2 * 1440) return `${Math.floor(minutes / 1440)} days`;
  if (minutes >= 120) return `${Math.floor(minutes / 60)} hours`;
  return counted(minutes, 'minute');
}

/** Formats an age for a sentence: `less than a minute old`, `9 days old`. */
export function oldText(ms: number): string {
  return `${ms < 60_000 ? 'less than a minute' : ageText(ms)} old`;
}

/** Reads a time as `timeText` prints it, or in ISO 8601. A day or a minute means its end, so that a listed backup is found by its own time. */
export function parseBackupTime(text: string): number {
  const [, day = '', minute = '23:59', second = ':59', fraction = '.999', zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(\.\d+)?)?(?: UTC|(Z|[+-]\d\d:\d\d))?$/.exec(text.trim()) ?? [];
  const time = Date.parse(`${day}T${minute}${second}${fraction}${zone}`);
  if (!Number.isNaN(time)) return time;

  throw new IchorError('invalid-input', `\`${text}\` is not a time`, {
    hint: 'Write a day or a time in UTC, such as 2027-01-03 or "2027-01-03 14:00".',
  });
}
