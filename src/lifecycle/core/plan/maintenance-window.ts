/** Converts the file's maintenance windows to timestamps, respecting their time zone and daylight saving time. */
import type { MaintenanceWindow } from '../../../spec/model.ts';

export type WindowState =
  | { readonly kind: 'open' }
  /**
   * `opensAt` is the start of the next window that is long enough, in epoch milliseconds. It is absent if there is
   * none.
   */
  | { readonly kind: 'closed'; readonly opensAt?: number };

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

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

/** Returns the open intervals from yesterday until eight days ahead, sorted, with overlaps merged. */
function spansAround(windows: readonly MaintenanceWindow[], now: number): readonly Span[] {
  const single = windows.flatMap((window) => {
    const today = Math.floor(wallClock(now, window.timezone) / DAY_MS) * DAY_MS;
    return Array.from({ length: 10 }, (_, index) => spanOn(window, today + (index - 1) * DAY_MS) ?? []).flat();
  });
  const merged: Span[] = [];

  for (const span of single.toSorted((one, other) => one.opensAt - other.opensAt)) {
    const last = merged.at(-1);
    if (last === undefined || span.opensAt > last.closesAt) merged.push(span);
    else merged[merged.length - 1] = { ...last, closesAt: Math.max(last.closesAt, span.closesAt) };
  }

  return merged;
}

/** Returns the window's interval on the day that starts at the local time `midnight`. */
function spanOn({ days, from, to, timezone }: MaintenanceWindow, midnight: number): Span | undefined {
  if (!days.includes(new Date(midnight).getUTCDay())) return undefined;
  const end = to > from ? to : to + 24 * 60;
  return {
    opensAt: wallClockToTimestamp(midnight + from * MINUTE_MS, timezone),
    closesAt: wallClockToTimestamp(midnight + end * MINUTE_MS, timezone),
  };
}

/** Returns the time zone's local time, encoded as if it were UTC. */
function wallClock(moment: number, timezone: string): number {
  const parts = new Map(
    dateFormatFor(timezone)
      .formatToParts(moment)
      .map(({ type, value }) => [type, Number(value)]),
  );
  const at = (name: Intl.DateTimeFormatPartTypes): number => parts.get(name) ?? 0;

  return Date.UTC(at('year'), at('month') - 1, at('day'), at('hour'), at('minute'), at('second'));
}

/** Converts local time to a timestamp. Two passes are needed, since the UTC offset may change near that time. */
function wallClockToTimestamp(wall: number, timezone: string): number {
  const about = wall - (wallClock(wall, timezone) - wall);
  return about + wall - wallClock(about, timezone);
}

const formats = new Map<string, Intl.DateTimeFormat>();

function dateFormatFor(timezone: string): Intl.DateTimeFormat {
  const format =
    formats.get(timezone) ??
    new Intl.DateTimeFormat('en-US', {
      timeZone: timezone,
      hourCycle: 'h23',
      year: 'numeric',
      month: 'numeric',
      day: 'numeric',
      hour: 'numeric',
      minute: 'numeric',
      second: 'numeric',
    });
  formats.set(timezone, format);

  return format;
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** Formats a timestamp in the given time zone: `Sat 2026-12-26 22:00 Europe/Berlin` */
export function momentText(moment: number, timezone: string): string {
  const wall = new Date(wallClock(moment, timezone));
  return `${DAYS[wall.getUTCDay()] ?? ''} ${wall.toISOString().slice(0, 16).replace('T', ' ')} ${timezone}`;
}
