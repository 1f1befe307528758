import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { generateIdentity } from '../../secrets/age.ts';
import { bundleUse } from '../../store/unused-bundles.ts';
import { isNewBundle, noteGeneratedBundle } from '../credentials/new-bundle.ts';
import { throwawayBundle } from '../credentials/secrets.ts';
import { realEnvironment } from '../environment/environment.ts';
import { listBackups } from './backup-places.ts';
import { listKnownBackups } from './last-place.ts';
import { takeAutomaticCopy } from './take-backup.ts';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../../../test/fixtures/etcd/snapshot.db.gz', import.meta.url)));
const HOUR_MS = 3_600_000;

/** A cluster whose backups go to a share that is mounted at `nas`. Each computer has its own state folder. */
async function clusterWithShare(to: string) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  mkdirSync(folder.path('nas'));

  const text = `${SOUND}backup: { to: ${to}, recipients: [${(await generateIdentity()).recipient}] }\n`;
  writeFileSync(folder.path('cluster.yaml'), text);
  const cluster = await loadSound(text);

  function computer(name: string, hoursLater = 0) {
    const host = silentContext(folder.path(''), { XDG_STATE_HOME: folder.path(name) }).context;
    const real = realEnvironment(host);
    const environment = { ...real, clock: { ...real.clock, now: () => Date.now() + hoursLater * HOUR_MS } };

    return { host, cluster, environment };
  }

  const bundle = await throwawayBundle(computer('writer').host, cluster.talos);

  return {
    folder,
    bundle,
    computer,
    save: (on = computer('writer')) => takeAutomaticCopy(on.host, { ...on, bundle }, Readable.from([SNAPSHOT])),
    unmount() {
      renameSync(folder.path('nas'), folder.path('unmounted'));
      mkdirSync(folder.path('nas'));
    },
  };
}

test.each([
  ['nas/home', 'reader', 'although it has held backups'],
  ['nas/backups/home', 'stranger', 'neither does its parent'],
])('%s is neither listed nor created by the %s while the share is not mounted', async (to, name, reason) => {
  const { folder, computer, save, unmount } = await clusterWithShare(to);
  const reader = computer('reader');
  const later = computer(name);
  mkdirSync(folder.path(to, '..'), { recursive: true });

  await save();
  expect(await listBackups(reader.host, reader.cluster, reader.environment)).toHaveLength(1);
  unmount();

  await expect(listBackups(later.host, later.cluster, later.environment)).rejects.toThrow(reason);
  await save(later);
  expect(existsSync(folder.path(to))).toBe(false);
});

test.each([
  ['nas/home', 'stranger', 'does not exist'],
  ['nas', 'reader', 'is empty, although it has held backups'],
])('an unmounted %s does not prove to the %s that the cluster has no backup', async (to, name, reason) => {
  const { computer, save, unmount } = await clusterWithShare(to);
  const known = ({ host, cluster, environment }: ReturnType<typeof computer>) =>
    listKnownBackups(host, cluster, environment);

  await save();
  expect(await known(computer('reader'))).toHaveLength(1);
  unmount();

  await expect(known(computer(name))).rejects.toThrow(reason);
});

test('a bundle is new on the computer that generated it until it is used, and elsewhere for a day without backups', async () => {
  const { bundle, computer, save } = await clusterWithShare('nas/home');
  const isNew = (on: ReturnType<typeof computer>) => isNewBundle(on.host, on, bundle);
  const maker = computer('maker', 100);

  await noteGeneratedBundle(maker.host, bundle);
  expect(await Promise.all([maker, computer('writer', 23), computer('writer', 25)].map(isNew))).toEqual([
    true,
    true,
    false,
  ]);

  await bundleUse(maker.environment.stateFolder, bundle.cluster.id).markUsed();
  await save();
  expect(await Promise.all([maker, computer('writer')].map(isNew))).toEqual([false, false]);
});
