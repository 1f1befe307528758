/** Converts the file's maintenance windows to timestamps, respecting their time zone and daylight saving time. */
import { IchorError } from '../../../base/errors.ts';
import type { MaintenanceWindow } from '../../../spec/model.ts';

export type WindowState =
  | { readonly kind: 'open' }
  /**
   * `opensAt` is the start of the next window that is long enough, in epoch milliseconds. It is absent if there is
   * none.
   */
  | { readonly kind: 'closed'; readonly opensAt?: number };

/** Checks whether work lasting `takesMs` may begin now. Always open if there are no windows. */
export function windowStateAt(windows: readonly MaintenanceWindow[], now: number, takesMs: number): WindowState {
  if (windows.length === 0) return { kind: 'open' };
  const fitting = spansAround(windows, now).find(
    ({ opensAt, closesAt }) => closesAt > now && Math.max(now, opensAt) + takesMs <= closesAt,
  );
  if (fitting === undefined) return { kind: 'closed' };
  return fitting.opensAt <= now ? { kind: 'open' } : { kind: 'closed', opensAt: fitting.opensAt };
}

interface Span {
  readonly opensAt: number;
  readonly closesAt: number;
}

/** Returns the open intervals from yesterday on, sorted, with overlaps merged. They cover two weeks, since a clock change can skip a weekly window. */
function spansAround(windows: readonly MaintenanceWindow[], now: number): readonly Span[] {
  const single = windows.flatMap((window) => {
    const today = localTime(now, window.timezone).toPlainDate();
    return Array.from({ length: 17 }, (_, index) => spanOn(window, today.add({ days: index - 1 })) ?? []).flat();
  });
  const merged: Span[] = [];

  for (const span of single.toSorted((one, other) => one.opensAt - other.opensAt)) {
    const last = merged.at(-1);
    if (last === undefined || span.opensAt > last.closesAt) merged.push(span);
    else merged[merged.length - 1] = { ...last, closesAt: Math.max(last.closesAt, span.closesAt) };
  }

  return merged;
}

/**
 * Returns the window's interval that starts on this date. When the clocks change, a skipped time moves forward by the
 * gap, and a repeated time means its first occurrence.
 */
function spanOn({ days, from, to, timezone }: MaintenanceWindow, date: Temporal.PlainDate): Span | undefined {
  if (!days.includes(weekdayOf(date))) return undefined;

  const at = (minutes: number): number =>
    date.toPlainDateTime().add({ minutes }).toZonedDateTime(timezone).epochMilliseconds;

  return { opensAt: at(from), closesAt: at(to > from ? to : to + 24 * 60) };
}

function localTime(moment: number, timezone: string): Temporal.PlainDateTime {
  // Temporal needs Rust to compile, and some distributors of Node.js leave it out.
  if (typeof Temporal === 'undefined')
    throw new IchorError('unsupported', 'maintenance windows need Temporal, which this build of Node.js lacks', {
      hint: 'Use Node.js from nodejs.org, or the single executable of Ichor.',
    });

  return Temporal.Instant.fromEpochMilliseconds(Math.floor(moment)).toZonedDateTimeISO(timezone).toPlainDateTime();
}

/** Sunday is 0, as in the model. */
function weekdayOf({ dayOfWeek }: { readonly dayOfWeek: number }): number {
  return dayOfWeek % 7;
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** Formats a timestamp in the given time zone: `Sat 2026-12-26 22:00 Europe/Berlin` */
export function momentText(moment: number, timezone: string): string {
  const local = localTime(moment, timezone);
  return `${DAYS[weekdayOf(local)] ?? ''} ${local.toString({ smallestUnit: 'minute' }).replace('T', ' ')} ${timezone}`;
}
