import { readdirSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../test/support/cli-in-process.ts';
import { dailyBackupName, isDailyBackupDue, pruneDailyBackups } from './daily-backups.ts';
import { markerName } from './missing-key.ts';
import { backupName, backupsIn, newestGoodBackup } from './names.ts';
import { createFolderPlace } from './places/folder.ts';

/** The first of March 2027 is a Monday. */
const at = (day: number, hour = 12): number => Date.UTC(2027, 2, day, hour);
const daily = (day: number, hour?: number): string => dailyBackupName(at(day, hour));

function directoryWith(files: Readonly<Record<string, string>>) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());

  const write = (name: string, text = 'data'): void => writeFileSync(folder.path(name), text);
  for (const [name, text] of Object.entries(files)) write(name, text);

  return { write, place: createFolderPlace(folder.path('')), names: () => readdirSync(folder.path('')).toSorted() };
}

test('a month leaves 7 daily and 4 weekly backups, and every other file', async () => {
  const others = [
    backupName('home', at(-90), true),
    backupName('etcd', at(-90), true),
    'etcd-2026-01-01T00-00-00.tar.age',
    'etcd-2026-01-01T00-00-00.tar.age.part',
    'etcd-2026-01-02T00-00-00-before-wipe.tar.age',
    'home-2026-01-01T00:00:00Z.snap.age',
    `${daily(-90)}.copy`,
    daily(400),
  ];
  const { write, place, names } = directoryWith(Object.fromEntries(others.map((name) => [name, 'data'])));
  write(`${daily(1, 3)}.part`);

  for (let day = 1; day <= 31; day += 1) {
    write(daily(day));
    await pruneDailyBackups(place, daily(day));
  }

  const kept = [14, 21, 25, 26, 27, 28, 29, 30, 31].map((day) => daily(day));
  expect(names()).toEqual([...others, ...kept].toSorted());
});

test.each(['empty', 'key missing'])('backups that are %s displace no good one, and expire', async (defect) => {
  const { write, place, names } = directoryWith({ [daily(1)]: 'data' });

  for (let day = 2; day <= 60; day += 1) {
    write(daily(day), defect === 'empty' ? '' : 'data');
    if (defect !== 'empty') write(markerName(daily(day)));
    await pruneDailyBackups(place, daily(day));
  }

  expect(names()).toContain(daily(1));
  expect((await backupsIn(place, 'home')).length).toBeLessThanOrEqual(12);
  expect(newestGoodBackup(await backupsIn(place, 'home'), at(60))?.takenAt).toBe(at(1));
});

test.each([
  ["today's", { [daily(9, 0)]: 'data' }, false],
  ["yesterday's", { [daily(8, 23)]: 'data' }, true],
  ['an empty one', { [daily(9, 0)]: '' }, true],
  ['one that is dated ahead', { [daily(400)]: 'data' }, true],
  ['a manual backup', { [backupName('home', at(9, 0), true)]: 'data' }, true],
])('given %s, a daily backup is due: %j → %s', async (_, files, isDue) => {
  expect(isDailyBackupDue(await backupsIn(directoryWith(files).place, 'home'), at(9))).toBe(isDue);
});
