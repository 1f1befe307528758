/** Takes scheduled backups. The due time is derived from existing backups, so a restart or takeover causes no duplicates. */
import { basename } from 'node:path';
import { monotonic, withDeadline } from '../../base/system.ts';
import { isDailyBackupDue } from '../../backup/daily-backups.ts';
import { goodBackups, type ListedBackup } from '../../backup/names.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import { openPlace, defaultBackupLocation } from '../backups/backup-places.ts';
import { pruneBackups } from '../backups/prune-backups.ts';
import { takeBackup, takeDailyBackup } from '../backups/take-backup.ts';
import { isUnreachable } from './problems.ts';
import type { Actor, ActorContext } from './extension-points.ts';
import { troubleOf, type Problem } from './state.ts';
import { sayWarning } from '../environment/host.ts';

const HOUR_MS = 3_600_000;
const PERIODS_MS = { hourly: HOUR_MS, daily: 24 * HOUR_MS, weekly: 7 * 24 * HOUR_MS } as const;
/** Periods start on a Monday, like retention weeks. */
const MONDAY = Date.UTC(1970, 0, 5);
const RETRY_MS = 5 * 60_000;
const DEADLINE_MS = 2 * HOUR_MS;

/** The backup interval that the file's settings give. A file that has `backup.to` and no schedule of any kind gets one backup a day. Undefined if none are taken. */
export function backupPeriodMs(cluster: Pick<Cluster, 'backup' | 'features'>): number | undefined {
  const hasJob = cluster.features.some(({ name }) => name === 'etcd-backup');

  return writtenPeriodMs(cluster) ?? (cluster.backup?.to === undefined || hasJob ? undefined : PERIODS_MS.daily);
}

/** `every` if set, otherwise the shorter of half of `maxAge` and the shortest retention period. */
export function writtenPeriodMs({ backup }: Pick<Cluster, 'backup'>): number | undefined {
  if (backup?.everyMs !== undefined) return backup.everyMs;
  const kept = (['hourly', 'daily', 'weekly'] as const).filter((rule) => backup?.retention?.[rule] !== undefined);
  const periodsMs = [...kept.map((rule) => PERIODS_MS[rule]), ...(backup?.maxAgeMs ? [backup.maxAgeMs / 2] : [])];
  return periodsMs.length === 0 ? undefined : Math.min(...periodsMs);
}

/** One good backup is due per UTC period. Manual backups count. talos-backup's snapshots do not, since they lack the files. */
export function isBackupDue(backups: readonly ListedBackup[], periodMs: number, now: number): boolean {
  const periodOf = (time: number): number => Math.floor((time - MONDAY) / periodMs);

  // Count backups dated slightly in the future, since another replica's clock may be ahead. Ignore those dated far in the future, which would
  // otherwise suppress all backups until that date.
  return !goodBackups(backups).some(
    ({ source, takenAt }) => source === 'ichor' && periodOf(takenAt) >= periodOf(now) && takenAt <= now + periodMs,
  );
}

export function scheduledBackups(): Actor {
  // Keyed by the loaded spec, so that an edited file is retried immediately.
  const failedAt = new WeakMap<Cluster, number>();
  return {
    name: 'backup',
    async act(turn) {
      const { poll, host, environment, report, state } = turn;
      const { spec, backups, run } = poll;
      const now = environment.clock.now();
      const isDaily = poll.evidence.backupSummary?.daily === 'taken';
      const periodMs = isDaily ? PERIODS_MS.daily : backupPeriodMs(spec);
      const isDue = (listed: readonly ListedBackup[]): boolean =>
        isDaily ? isDailyBackupDue(listed, now) : periodMs !== undefined && isBackupDue(listed, periodMs, now);

      if (periodMs !== undefined && backups.kind === 'unread') return false;
      if (periodMs === undefined || !isDue(valueOf(backups) ?? [])) {
        const isPruned = spec.backup?.retention !== undefined;
        report((state.reports['backup'] ?? []).filter(({ name }) => isPruned && name === 'PruneFailed'));
        return false;
      }

      // Skip the backup if the cluster is unreachable, or during a run, which may be wiping or restoring etcd.
      if (run !== undefined || isUnreachable(poll)) return false;
      if (monotonic(environment.clock) - (failedAt.get(spec) ?? -Infinity) < Math.min(RETRY_MS, periodMs)) return false;

      // This period already has a backup with a missing key. Retrying with the same files would pile up more bad backups, without pruning any.
      const withKeys = (valueOf(backups) ?? []).map((backup) => ({ ...backup, isMissingKey: false }));
      if (failedAt.has(spec) && !isDue(withKeys)) return false;

      using deadline = withDeadline(environment.clock, DEADLINE_MS, host.signal);
      const problem = await takeAndPrune({ ...turn, host: { ...host, signal: deadline.signal } }, isDaily);
      if (host.signal.aborted) return false;

      report(problem === undefined ? [] : [problem]);
      if (problem?.name !== 'BackupFailed') return true;

      sayWarning(host, problem.summary);
      failedAt.set(spec, monotonic(environment.clock));
      return false;
    },
  };
}

async function takeAndPrune(
  { poll: { spec: cluster }, host, environment }: ActorContext,
  isDaily: boolean,
): Promise<Problem | undefined> {
  let failure = { name: 'BackupFailed', text: 'The scheduled backup failed' };
  try {
    const subject = { cluster, environment };
    const location = isDaily ? await takeDailyBackup(host, subject) : (await takeBackup(host, subject, {})).location;
    host.say(`Took the backup ${location}.`);
    if (cluster.backup?.retention === undefined || writtenPeriodMs(cluster) === undefined) return undefined;

    failure = { name: 'PruneFailed', text: 'Old backups could not be deleted' };
    const place = await openPlace(host, defaultBackupLocation(cluster, environment), cluster);
    const now = environment.clock.now();
    const verified = basename(location);
    const all = await pruneBackups(host, cluster, { place, isDryRun: false, now, verified });
    for (const one of all) if (one.keptAs.length === 0) host.say(`Deleted the backup ${one.location}.`);

    return undefined;
  } catch (reason) {
    const { message, hint } = troubleOf(reason);
    return { name: failure.name, severity: 'warning', summary: `${failure.text}: ${message}`, fix: hint };
  }
}
