/** The name, the schedule and the retention of the daily backups that a cluster without backup settings gets. */
import { removeBackup } from './missing-key.ts';
import { backupsIn, goodBackups, parseBackupName, timeForName, type ListedBackup } from './names.ts';
import type { BackupPlace } from './places/port.ts';
import { selectRetainedBackups } from './retention.ts';

const DAY_MS = 86_400_000;
export const DAILY_RETENTION = { daily: 7, weekly: 4 } as const;

/** `etcd-2026-03-04T05-06-07-daily.tar.age`. Earlier releases list such a file, and never delete it. */
export function dailyBackupName(takenAt: number): string {
  return `etcd-${timeForName(takenAt)}-daily.tar.age`;
}

/** One good backup is due on each day, in UTC. Other kinds of backups do not count, since they may be deleted sooner. */
export function isDailyBackupDue(backups: readonly ListedBackup[], now: number): boolean {
  const dayOf = (time: number): number => Math.floor(time / DAY_MS);

  return !goodBackups(backups).some(({ source, takenAt }) => source === 'daily' && dayOf(takenAt) === dayOf(now));
}

/**
 * Deletes the daily backups that have expired, and no other file. An unusable backup never displaces a good one. A backup that is dated
 * after `newName` stays and takes no slot, because a wrong clock must not push out the current ones.
 */
export async function pruneDailyBackups(place: BackupPlace, newName: string): Promise<void> {
  const now = parseBackupName(newName)?.takenAt ?? -Infinity;
  const backups = (await backupsIn(place, undefined)).filter(
    ({ source, takenAt }) => source === 'daily' && takenAt <= now,
  );
  const good = goodBackups(backups);
  const keptIfGood = selectRetainedBackups(good, DAILY_RETENTION);
  const keptIfBad = selectRetainedBackups(backups, DAILY_RETENTION);

  for (const backup of backups) {
    const kept = good.includes(backup) ? keptIfGood : keptIfBad;
    if (!kept.has(backup)) await removeBackup(place, backup);
  }

  // Another process may still be writing a recent one.
  for (const name of (await place.listUnfinished?.()) ?? []) {
    const named = parseBackupName(name.replace(/\.part$/, ''));
    if (named?.source === 'daily' && named.takenAt < now - DAY_MS) await place.remove(name);
  }
}
