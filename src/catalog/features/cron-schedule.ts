/** Checks the schedule of a CronJob. Kubernetes refuses a number out of range only at the install, and accepts a date that never comes. */

const RANGES = [
  { least: 0, most: 59 },
  { least: 0, most: 23 },
  { least: 1, most: 31 },
  { least: 1, most: 12 },
  { least: 0, most: 6 },
] as const;

const DAYS_IN_MONTH = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** True for five fields that name a time which comes. Names of months and weekdays are left to Kubernetes. */
export function isCronSchedule(schedule: string): boolean {
  if (!/^[\w*/,?-]+(?: +[\w*/,?-]+){4}$/.test(schedule)) return false;

  const fields = schedule.split(/ +/);
  const isInRange = RANGES.every(({ least, most }, index) =>
    numbersIn(fields[index] ?? '').every((value) => value >= least && value <= most),
  );

  // With a weekday as well, either of the two starts the job.
  const [, , day, month, weekday] = fields;
  const neverComes = Number(day) > (DAYS_IN_MONTH[Number(month) - 1] ?? 31) && weekday === '*';

  return isInRange && !neverComes;
}

/** The values and the ends of ranges in a field, without its steps. */
function numbersIn(field: string): readonly number[] {
  return [...field.replaceAll(/\/\d+/g, '').matchAll(/\d+/g)].map(([digits]) => Number(digits));
}
