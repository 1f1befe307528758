import { expect, test } from 'vitest';
import { overdueAfterMs } from './overdue-backup.ts';

// A Tuesday.
const SINCE = Date.parse('2027-01-05T03:01Z');

test.each([
  ['0 3 * * *', '2027-01-06T09:00Z'],
  ['0 3 */2 * *', '2027-01-07T09:00Z'],
  ['0 */6 * * *', '2027-01-05T12:00Z'],
  ['@hourly', '2027-01-05T06:00Z'],
  ['@weekly', '2027-01-10T06:00Z'],
  ['0 3 29 2 *', '2028-02-29T09:00Z'],
  ['0 3 1 * FRI', '2027-01-08T09:00Z'],
  ['0 3 ? * fri', '2027-01-08T09:00Z'],
  ['0 3 */1 * 5', '2027-01-08T09:00Z'],
  ['5/20 * * * *', '2027-01-05T05:05Z'],
  ['*/90 * * * *', '2027-01-05T06:00Z'],
  ['0 3 */40 * *', '2027-02-01T09:00Z'],
])('with the schedule %s, the next backup is overdue at %s', (schedule, overdueAt) => {
  expect(new Date(SINCE + overdueAfterMs({ schedule }, SINCE))).toEqual(new Date(overdueAt));
});

test('a schedule that Kubernetes refuses has no deadline', () => {
  expect(overdueAfterMs({ schedule: '0 3 * * someday' }, SINCE)).toBe(Infinity);
});
