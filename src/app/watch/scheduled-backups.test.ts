import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { backupPeriodMs, isBackupDue } from './scheduled-backups.ts';

const HOUR = 3_600_000;

test.each([
  ['{ to: backups }', 24 * HOUR],
  ['{ s3: { region: eu-central-1 } }', undefined],
  ['{ to: backups, maxAge: 4h }', 2 * HOUR],
  ['{ every: 6h, maxAge: 2h }', 6 * HOUR],
  ['{ maxAge: 36h }', 18 * HOUR],
  ['{ retention: { daily: 7, weekly: 4 } }', 24 * HOUR],
  ['{ maxAge: 36h, retention: { hourly: 24 } }', HOUR],
])('`backup: %s` schedules a backup every %s ms', async (backup, periodMs) => {
  expect(backupPeriodMs(await loadSound(`${SOUND}\nbackup: ${backup}\n`))).toBe(periodMs);
});

test.each([
  ['ichor', '2026-03-02T00:00Z', false],
  ['ichor', '2026-03-01T23:59Z', true],
  ['ichor', '2026-03-09T00:01Z', false],
  ['ichor', '2036-03-04T00:00Z', true],
  ['automatic', '2026-03-04T00:00Z', true],
  ['talos-backup', '2026-03-04T00:00Z', true],
] as const)(
  'on Sunday the 8th, given a backup with source %s taken at %s, a weekly backup is due: %s',
  (source, time, isDue) => {
    const backup = { name: 'a', location: 'a', sizeBytes: 1, source, takenAt: Date.parse(time) };
    expect(isBackupDue([backup], 7 * 24 * HOUR, Date.parse('2026-03-08T23:59Z'))).toBe(isDue);
  },
);
