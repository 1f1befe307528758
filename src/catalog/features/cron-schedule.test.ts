import { expect, test } from 'vitest';
import { isCronSchedule } from './cron-schedule.ts';

test.each([
  ['0 3 * * *', true],
  ['*/90 0-23/6 1,15 jan MON', true],
  ['0 3 29 2 *', true],
  ['0 3 31 2 1', true],
  ['0 3 31 2 *', false],
  ['61 25 * * *', false],
  ['0 3 0 * *', false],
  ['0 3 * * 7', false],
  ['0 3 * *', false],
])('%s is a schedule that runs: %s', (schedule, expected) => {
  expect(isCronSchedule(schedule)).toBe(expected);
});
