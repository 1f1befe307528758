/** Says in words whether a cluster's backups are scheduled. */
import type { ListedBackup } from '../../backup/names.ts';
import { counted } from '../../base/plural.ts';
import type { Cluster } from '../../spec/model.ts';
import { installedFeatures } from '../../spec/node-features.ts';
import { backupPeriodMs, isBackupDue, writtenPeriodMs } from '../watch/scheduled-backups.ts';
import { DAILY_RETENTION } from '../../backup/daily-backups.ts';
import type { DailyBackups } from '../../health/gather/protection.ts';

export interface ScheduleText {
  /** `every 6 hours` */
  readonly word: string;
  readonly tone: 'warning' | 'idle';
  readonly text: string;
  readonly hint?: string;
}

const NOT_SCHEDULED = {
  word: 'not scheduled',
  tone: 'warning',
  text: 'The cluster file schedules no backup.',
} as const;

const DAILY_ADVICE: Readonly<Record<Exclude<DailyBackups, 'taken'>, string>> = {
  ci: 'Ichor takes no daily backup in CI unless you set `backup.to`.',
  pod: 'Set `backup.to`, because a daily backup would be lost with this pod.',
  'no-key': 'Ichor has no age key to encrypt a daily backup. Set `backup.to` and `backup.recipients`.',
  'no-file': 'Ichor needs a cluster file to take backups.',
};

/** Says what to set if a cluster without backup settings gets no daily backup from this computer. */
export function dailyBackupAdvice(daily: DailyBackups | undefined): string | undefined {
  return daily === undefined || daily === 'taken' ? undefined : DAILY_ADVICE[daily];
}

/** Undefined for a cluster file with backup settings. */
export function dailyScheduleText(daily: DailyBackups | undefined): ScheduleText | undefined {
  if (daily === undefined) return undefined;
  if (daily !== 'taken') return { ...NOT_SCHEDULED, hint: DAILY_ADVICE[daily] };

  return {
    word: 'every day',
    tone: 'idle',
    text: `\`ichor watch\` and \`ichor apply\` take a backup every day, and keep ${DAILY_RETENTION.daily} daily and ${DAILY_RETENTION.weekly} weekly ones on this computer.`,
    hint: 'Set `backup.to` to keep backups somewhere else.',
  };
}

/**
 * The file only asks for a schedule, and a process elsewhere may keep it. So the backups themselves say whether it is kept; `backups` is
 * undefined if they cannot be listed.
 */
export function scheduleText(
  cluster: Cluster,
  backups: readonly ListedBackup[] | undefined,
  now: number,
): ScheduleText {
  const periodMs = backupPeriodMs(cluster);
  const job = jobText(cluster);
  if (periodMs === undefined)
    return (
      job ?? {
        ...NOT_SCHEDULED,
        hint: 'Set `backup.every` and run `ichor watch`, unless your own timer runs `ichor backup`.',
      }
    );

  const word = `every ${periodText(periodMs)}`;
  if (writtenPeriodMs(cluster) === undefined)
    return { word, tone: 'idle', text: `While \`ichor watch\` runs, it takes a backup ${word}, and deletes none.` };

  const asked = [...(job === undefined ? [] : [job.text]), `The cluster file schedules a backup ${word}`].join(' ');

  // The backup of the present period may be under way.
  const isMissed =
    backups !== undefined && isBackupDue(backups, periodMs, now) && isBackupDue(backups, periodMs, now - periodMs);

  // With the job, `maxAge` and `retention` may be meant for its snapshots alone.
  if (isMissed && job !== undefined && cluster.backup?.everyMs === undefined) return job;

  return isMissed
    ? {
        word: 'scheduled, but overdue',
        tone: 'warning',
        text: `${asked}, but none was taken in that time.`,
        hint: 'Only a running `ichor watch` takes scheduled backups.',
      }
    : { word, tone: 'idle', text: `${asked}. \`ichor watch\` takes it while it runs.` };
}

function jobText(cluster: Cluster): ScheduleText | undefined {
  const feature = cluster.features.find(({ name }) => name === 'etcd-backup');
  if (feature === undefined) return undefined;
  if (!installedFeatures(cluster).some(({ name }) => name === feature.name))
    return {
      word: 'left to your own job',
      tone: 'idle',
      text: 'The cluster file leaves etcd snapshots to a job that you deploy. Ichor does not know its schedule.',
    };

  const { schedule } = feature.options;
  const when = typeof schedule === 'string' ? `on the schedule \`${schedule}\`` : 'every hour';

  return {
    word: 'scheduled in the cluster',
    tone: 'idle',
    text: `A job in the cluster is scheduled to take an etcd snapshot ${when}.`,
  };
}

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
] as const;

/** `day`, `6 hours` */
function periodText(ms: number): string {
  const [unit, size] = UNITS.find(([, one]) => ms % one === 0) ?? ['minute', 60_000];
  return ms === size ? unit : counted(Math.ceil(ms / size), unit);
}
