import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { newestFirst } from './names.ts';
import { selectRetainedBackups } from './retention.ts';

const HOUR_MS = 3_600_000;
const backups = fc
  .uniqueArray(fc.nat(60 * 24 * 60), { minLength: 1, maxLength: 60 })
  .map((minutes) => minutes.map((minute) => ({ takenAt: minute * 60_000 })).toSorted(newestFirst));
const retention = fc.record({ hourly: fc.nat(5), daily: fc.nat(5), weekly: fc.integer({ min: 1, max: 5 }) });

test('retention keeps the newest backup, stays within the configured counts, and is idempotent', async () => {
  await fc.assert(
    fc.property(backups, retention, (all, rules) => {
      const kept = selectRetainedBackups(all, rules);
      const left = all.filter((backup) => kept.has(backup));

      expect(left[0]).toBe(all[0]);
      expect(left.length).toBeLessThanOrEqual(rules.hourly + rules.daily + rules.weekly);
      expect(selectRetainedBackups(left, rules)).toEqual(kept);
    }),
  );
});

test('a week ends on Sunday at midnight in UTC', () => {
  const monday = Date.parse('2026-03-09T00:00:00Z');
  const all = [monday + HOUR_MS, monday, monday - 1, monday - HOUR_MS].map((takenAt) => ({ takenAt }));

  expect([...selectRetainedBackups(all, { weekly: 9 }).keys()]).toEqual([all[0], all[2]]);
});
