import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { MaintenanceWindow } from '../../../spec/model.ts';
import { windowStateAt, momentText } from './maintenance-window.ts';

const HOUR = 3_600_000;
/** Saturday evening until Sunday morning. */
const NIGHT: MaintenanceWindow = { days: [6], from: 22 * 60, to: 4 * 60, timezone: 'Europe/Berlin' };
const DAILY: MaintenanceWindow = { days: [0, 1, 2, 3, 4, 5, 6], from: 60, to: 120, timezone: 'America/New_York' };

function at(text: string): number {
  return Date.parse(text);
}

describe('a maintenance window', () => {
  test.each([
    ['inside the window', NIGHT, '2026-12-26T21:30:00Z', 1, 'open'],
    ['after midnight', NIGHT, '2026-12-27T01:00:00Z', 1, 'open'],
    ['too late to finish inside the window', NIGHT, '2026-12-27T02:30:00Z', 1, '2027-01-02T21:00:00.000Z'],
    ['before it', NIGHT, '2026-12-23T12:00:00Z', 1, '2026-12-26T21:00:00.000Z'],
    ['right after it', NIGHT, '2026-12-27T03:00:00Z', 0, '2027-01-02T21:00:00.000Z'],
    ['work that is longer than any window', NIGHT, '2026-12-26T21:30:00Z', 7, 'never'],
    [
      'the night in which clocks go forward is an hour shorter',
      NIGHT,
      '2027-03-27T21:00:00Z',
      6,
      '2027-04-03T20:00:00.000Z',
    ],
    ['the night in which clocks go back is an hour longer', NIGHT, '2026-10-24T20:00:00Z', 7, 'open'],
    [
      'after midnight, when the day before had only 23 hours',
      { ...NIGHT, days: [0] },
      '2027-03-28T22:30:00Z',
      1,
      'open',
    ],
    [
      'a start that the clocks skip',
      { ...DAILY, from: 150, to: 300 },
      '2027-03-14T00:00:00Z',
      1,
      '2027-03-14T07:30:00.000Z',
    ],
    [
      'a start that the clocks repeat',
      { ...DAILY, from: 90, to: 300 },
      '2026-11-01T00:00:00Z',
      1,
      '2026-11-01T05:30:00.000Z',
    ],
    ['in summer', DAILY, '2026-07-01T12:00:00Z', 1, '2026-07-02T05:00:00.000Z'],
    ['in winter', DAILY, '2026-12-01T12:00:00Z', 1, '2026-12-02T06:00:00.000Z'],
  ])('%s', (...[, window, now, hours, expected]) => {
    const look = windowStateAt([window], at(now), hours * HOUR);

    const opens =
      look.kind === 'open' ? 'open' : look.opensAt === undefined ? 'never' : new Date(look.opensAt).toISOString();
    expect(opens).toBe(expected);
  });

  test('adjacent windows are merged', () => {
    const allDay: MaintenanceWindow = { days: [0, 1, 2, 3, 4, 5, 6], from: 0, to: 0, timezone: 'UTC' };

    expect(windowStateAt([allDay], at('2026-12-23T23:59:00Z'), 30 * HOUR)).toEqual({ kind: 'open' });
  });

  test('any time is allowed if there is no window', () => {
    expect(windowStateAt([], 0, HOUR)).toEqual({ kind: 'open' });
  });

  test('a build of Node.js without Temporal is named as the problem', () => {
    vi.stubGlobal('Temporal', undefined);
    onTestFinished(() => void vi.unstubAllGlobals());

    expect(() => windowStateAt([NIGHT], 0, HOUR)).toThrow('need Temporal, which this build of Node.js lacks');
    expect(windowStateAt([], 0, HOUR)).toEqual({ kind: 'open' });
  });

  test("a timestamp is formatted in the window's time zone", () => {
    expect(momentText(at('2026-12-26T21:00:00Z'), 'Europe/Berlin')).toBe('Sat 2026-12-26 22:00 Europe/Berlin');
  });
});

test('a window that the clocks skip opens a week later', () => {
  const window = { days: [0], from: 120, to: 180, timezone: 'Europe/Berlin' };

  expect(windowStateAt([window], Date.parse('2027-03-22T12:00Z'), 300_000)).toEqual({
    kind: 'closed',
    opensAt: Date.parse('2027-04-04T00:00Z'),
  });
});
