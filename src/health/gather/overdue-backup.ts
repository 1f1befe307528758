/** Says when a scheduled backup is overdue. */
import { Cron } from 'croner';
import type { FeatureOptions } from '../../catalog/features/feature.ts';
import { cronFieldsOf } from '../../catalog/features/volume-backup-options.ts';

const HOUR_MS = 3_600_000;
/** The time that a job gets to finish: two periods of its schedule, within these bounds. */
const GRACE_MS = { least: 2 * HOUR_MS, most: 6 * HOUR_MS };

/** The number of values of each cron field. */
const FIELD_SIZES = [60, 24, 31, 12, 7];

/** The time from `since` to the schedule's next run, plus time for the job. Infinite if the schedule has no next run. */
export function overdueAfterMs(options: FeatureOptions, since: number): number {
  const [next, following = Infinity] = nextTwoRuns(cronFieldsOf(options), since);
  if (next === undefined) return Infinity;

  const graceMs = Math.min(Math.max(2 * (following - next), GRACE_MS.least), GRACE_MS.most);
  return next - since + graceMs;
}

function nextTwoRuns(schedule: string, since: number): readonly number[] {
  const pattern = schedule.split(/ +/).map(asCronerField).join(' ');

  try {
    const cron = new Cron(pattern, { utcOffset: 0, sloppyRanges: true });
    return cron.nextRuns(2, new Date(since)).map((date) => date.getTime());
  } catch {
    // Kubernetes refuses the CronJob of a schedule with an unknown name or a backward range.
    return [];
  }
}

/** Kubernetes reads `?` and a star with step 1 as a plain star, and accepts a step that is longer than its field. */
function asCronerField(field: string, index: number): string {
  const size = FIELD_SIZES[index] ?? Infinity;

  return field
    .replaceAll('?', '*')
    .replace(/^\*\/1$/, '*')
    .replaceAll(/(?<=\/)\d+/g, (step) => String(Math.min(Number(step), size)));
}
