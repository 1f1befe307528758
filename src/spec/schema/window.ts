/** The syntax and parser of maintenance windows. */

export const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const;

export const HOURS = /^([01]\d|2[0-3]):([0-5]\d)-([01]\d|2[0-4]):([0-5]\d)$/;

interface WrittenWindow {
  readonly days?: readonly (typeof WEEKDAYS)[number][];
  readonly hours: string;
  readonly timezone: string;
}

export function readWindow({ days, hours, timezone }: WrittenWindow): {
  readonly days: readonly number[];
  readonly from: number;
  readonly to: number;
  readonly timezone: string;
} {
  const [, fromHour, fromMinute, toHour, toMinute] = (HOURS.exec(hours) ?? []).map(Number);
  return {
    days: (days ?? WEEKDAYS).map((day) => WEEKDAYS.indexOf(day)),
    from: (fromHour ?? 0) * 60 + (fromMinute ?? 0),
    to: ((toHour ?? 0) * 60 + (toMinute ?? 0)) % (24 * 60),
    timezone,
  };
}
