/** A cluster without backup settings still gets etcd backups, and `status` says one thing about them. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { dailyBackupName } from '../../../src/backup/daily-backups.ts';
import { backupName } from '../../../src/backup/names.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { INIT, machine, site } from '../../support/onboarding-site.ts';
import { watchedFleet } from '../../support/watched-fleet.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

const DAY = 86_400_000;

async function runningSite() {
  const home = await site(machine(51));
  await home.ichor(`${INIT} 1`);
  await home.ichor('apply --yes');
  let edits = 0;

  return {
    ...home,
    relabel: () => home.edit((file) => Object.assign(file, { labels: { edit: `e${(edits += 1)}` } })),
    backups: async (): Promise<{ source: string; location: string }[]> =>
      JSON.parse(await home.ichor('backup list --output json')).backups,
    async inCi(words: string): Promise<string> {
      const lines: string[] = [];
      const onLine = (line: string): void => void lines.push(line);
      expect(await runOnSimulation(words.split(' '), { ...home, env: { CI: 'true' }, onLine }).ended).toBe(0);

      return lines.join('\n');
    },
  };
}

test('the first change of a day takes a backup, except in CI, and a failure is only a warning', async () => {
  const { ichor, inCi, relabel, backups } = await runningSite();

  await ichor('apply --yes');
  relabel();
  await inCi('apply --yes');
  expect(await backups()).toEqual([]);
  expect(await inCi('status')).toMatch(
    /^! No backup found for etcd\..* CI unless you set `backup.to`\. \[no-backup\]$/m,
  );

  relabel();
  expect(await ichor('apply --yes')).toMatch(/^Saved daily etcd backup: .*-daily\.tar\.age$/m);
  relabel();
  await ichor('apply --yes');
  const [daily, ...others] = await backups();
  expect([daily?.source, others]).toEqual(['daily', []]);
  expect(await ichor(`backup verify ${daily?.location}`)).toContain('is intact');
  expect(await ichor('status')).toMatch(/^The last etcd backup is (\d+|less than a) minutes? old\.$/m);

  const directory = dirname(daily?.location ?? '');
  rmSync(directory, { recursive: true });
  writeFileSync(directory, 'not a directory');
  relabel();
  expect(await ichor('apply --yes')).toMatch(/warning: the daily etcd backup failed[^]* is up/);
});

test('with `maxAge`, status warns once, and neither an empty file nor a daily backup appears', async () => {
  const { ichor, edit, relabel, backups, folder, file } = await runningSite();
  edit((written) => Object.assign(written, { backup: { maxAge: '24h' } }));
  await ichor('backup');
  const [{ location } = { location: folder }] = await backups();
  writeFileSync(location, '');

  relabel();
  await ichor('apply --yes');
  const screen = await ichor('status');

  expect(readdirSync(dirname(location))).toEqual([expect.stringContaining(String(file().name))]);
  expect(screen.match(/^.*No backup found.*$/gm)).toEqual(['No backup found for etcd.']);
  expect(screen.match(/\[[a-z-]*backup[a-z-]*\]/g)).toEqual(['[backup-old]']);
  expect(await ichor('backup list')).toContain('ichor (empty)');

  writeFileSync(location.replace(/[^/]+-(\d{4}-[\dT-]+)Z\.tar\.age$/, 'etcd-$1.tar.age'), 'from before an upgrade');
  expect(await ichor('status')).not.toMatch(/\[[a-z-]*backup[a-z-]*\]/);
});

test('watch takes one backup a day, and deletes only its own', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const directory = join(fleet.folder, 'state/here/snapshots/home');

  // The test must not run across midnight, nor outlive its certificates.
  const restOfDay = DAY - (fleet.clock.now() % DAY);
  if (restOfDay < DAY / 2) await fleet.clock.pass(restOfDay);

  const manual = backupName('home', fleet.clock.now() - 90 * DAY, true);
  const older = Array.from({ length: 40 }, (_, days) => dailyBackupName(fleet.clock.now() - (days + 1) * DAY));
  mkdirSync(directory, { recursive: true });
  for (const name of [manual, ...older]) writeFileSync(join(directory, name), 'old');

  const watch = await fleet.watch();
  await watch.looks('home', 3);
  expect(readdirSync(directory)).toHaveLength(41);

  const { recipient } = await generateIdentity();
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}backup: { recipients: [${recipient}] }\n`);
  const taken = () => watch.logged('note').filter(({ msg }) => msg.startsWith('Took the backup'));
  await fleet.clock.until(() => taken().length > 0);
  await watch.looks('home', 4);

  expect(taken()).toHaveLength(1);
  expect(existsSync(join(directory, manual))).toBe(true);
  expect(readdirSync(directory).length).toBeLessThanOrEqual(11);
  expect(fleet.receiver.told()).toEqual([]);
});
