import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { generateIdentity } from '../../secrets/age.ts';
import { throwawayBundle } from '../credentials/secrets.ts';
import { realEnvironment } from '../environment/environment.ts';
import { listBackups } from './backup-places.ts';
import { takeAutomaticCopy } from './take-backup.ts';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../../../test/fixtures/etcd/snapshot.db.gz', import.meta.url)));

async function runner({ isEncrypted = true } = {}) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());

  const said: string[] = [];
  const host = { ...silentContext(folder.path(''), {}).context, say: (text: string) => void said.push(text) };
  const recipients = isEncrypted ? (await generateIdentity()).recipient : '';
  const text = `${SOUND}backup: { to: share, recipients: [${recipients}] }\n`;
  writeFileSync(folder.path('cluster.yaml'), text);

  const cluster = await loadSound(text);
  const bundle = await throwawayBundle(host, cluster.talos);
  const real = realEnvironment(host);
  const stateIn = (name: string) => ({ ...real, stateFolder: folder.path(name) });
  const save = (day: number) => {
    const environment = { ...stateIn('state'), clock: { ...real.clock, now: () => Date.UTC(2026, 0, day) } };
    return takeAutomaticCopy(host, { cluster, environment, bundle }, Readable.from([SNAPSHOT]));
  };

  return { folder, said, save, cluster, listElsewhere: () => listBackups(host, cluster, stateIn('other')) };
}

test('the last three backups from before upgrades outlive the runner', async () => {
  const { folder, save, cluster, listElsewhere } = await runner();

  for (const day of [1, 2, 3, 4]) await save(day);

  expect(readdirSync(folder.path('state', 'snapshots', cluster.name))).toHaveLength(3);
  expect((await listElsewhere()).map(({ takenAt }) => new Date(takenAt).getUTCDate())).toEqual([4, 3, 2]);
});

test('an unencrypted backup stays on this computer', async () => {
  const { folder, save } = await runner({ isEncrypted: false });

  expect(existsSync(await save(1))).toBe(true);
  expect(existsSync(folder.path('share'))).toBe(false);
});

test('if `backup.to` fails, the local backup suffices', async () => {
  const { folder, said, save } = await runner();
  writeFileSync(folder.path('share'), 'not a folder');

  const saved = await save(1);

  expect(existsSync(saved)).toBe(true);
  expect(said.filter((line) => line.startsWith('warning:') && line.includes(saved))).toHaveLength(1);
});
