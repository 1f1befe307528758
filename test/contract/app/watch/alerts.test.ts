/** The alerts about upkeep, from the fault to its end, and what `status` and the web view say meanwhile. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { deployWithClaim } from '../../../support/backed-up-volumes.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';
import { putObject } from '../../../support/put-object.ts';

type Fleet = Awaited<ReturnType<typeof watchedFleet>>;

const FILE = 'clusters/home.yaml';
const SNAPSHOTS = 'world.json.state/volume-snapshots.json';
const WITH_VOLUMES = `backup: { to: s3://backups/home }
features: { local-path: { install: true }, volume-backup: { install: true } }
`;

async function run(fleet: Fleet, words: string) {
  const lines: string[] = [];
  const exit = await fleet.start(`${words} --file ${FILE}`, { onLine: (line) => lines.push(line) }).ended();

  return { exit, text: lines.join('\n') };
}

function watched(fleet: Fleet) {
  return fleet.watch('--alert-after 0');
}

function put(fleet: Fleet, path: string, object: object): void {
  putObject(fleet.simulation('home'), 'node-0', path, object);
}

async function withVolumeBackups(): Promise<Fleet> {
  const fleet = await watchedFleet({ home: 1 }, { change: (text) => `${text}scheduling: true\n` });
  fleet.write(FILE, `${fleet.texts['home']}${WITH_VOLUMES}`);
  const { exit, text } = await run(fleet, 'apply --yes');
  expect(exit, text).toBe(0);

  return fleet;
}

function endBackupJob(fleet: Fleet, name: string, status: object): void {
  const metadata = { name, namespace: 'volume-backup', labels: { 'app.kubernetes.io/component': 'backup-node-0' } };
  const spec = { nodeName: 'node-0', restartPolicy: 'Never', containers: [{ name: 'restic', image: 'restic' }] };
  put(fleet, `/api/v1/namespaces/volume-backup/pods/${name}`, { metadata, spec, status });
}

test('a failed backup of PVCs raises its alert, which outlasts an unreadable repository', async () => {
  const fleet = await withVolumeBackups();
  const watch = await watched(fleet);
  const terminated = { exitCode: 1, message: 'the store fails: Access Denied' };

  endBackupJob(fleet, 'first', { phase: 'Failed', containerStatuses: [{ state: { terminated } }] });
  await fleet.told('firing home VolumeBackupFailed node-0');
  expect(JSON.stringify(await watch.view('clusters/home/protection'))).toContain('volume-backup-failed');

  fleet.write(SNAPSHOTS, 'not a list');
  await fleet.told('firing home BackupsUnreadable');
  endBackupJob(fleet, 'second', { phase: 'Succeeded' });
  await watch.looks('home', 2);
  expect(fleet.receiver.told()).not.toContain('resolved home VolumeBackupFailed node-0');

  fleet.write(SNAPSHOTS, '[]');
  await fleet.told('resolved home VolumeBackupFailed node-0');
  await fleet.told('resolved home BackupsUnreadable');
});

test('a PVC that runs without its former files takes the headline of every view, and fails `status`', async () => {
  const fleet = await withVolumeBackups();
  const tags = ['pvc=default/notes', 'history=0a1b2c3d', 'since=1'];
  const fields = { time: new Date(fleet.clock.now()).toISOString(), hostname: 'node-0', paths: ['/pvc-1'], tags };
  fleet.write(SNAPSHOTS, JSON.stringify([{ id: 'a'.repeat(64), fields }]));
  deployWithClaim({ put: (path: string, object: object) => put(fleet, path, object) } as never, 'node-0', 'notes');

  const status = await run(fleet, 'status');
  const apply = await run(fleet, 'apply --yes');
  const watch = await watched(fleet);
  await fleet.told('firing home VolumeNotRestored');

  expect([status.exit, apply.exit]).toEqual([3, 0]);
  expect(status.text).toContain('home: data not restored');
  expect(apply.text).not.toContain('home is up');

  for (const { text } of [status, apply]) expect(text).toMatch(/^Next: ichor restore --volumes /m);
  expect((await watch.view('fleet')).clusters).toMatchObject([{ word: 'data not restored', tone: 'bad' }]);
  expect((await watch.view('clusters/home/protection')).volumes).toMatchObject([
    { claim: 'default/notes', node: 'node-0', word: 'not restored' },
  ]);
});

test('backups that cannot be listed are unknown, and an old one stays old meanwhile', async () => {
  const fleet = await watchedFleet({ home: 1 }, { change: (text) => `${text}backup: { to: backups, maxAge: 1d }\n` });
  const watch = await watched(fleet);
  await fleet.told('firing home BackupOld');
  const { place } = await watch.view('clusters/home/protection');

  rmSync(place, { recursive: true, force: true });
  mkdirSync(join(place, '..'), { recursive: true });
  fleet.write(place.slice(fleet.folder.length), 'a file in place of the folder');
  await fleet.told('firing home BackupsUnreadable');

  expect((await watch.view('clusters/home/protection')).place).toBeUndefined();
  expect(fleet.receiver.told()).not.toContain('resolved home BackupOld');
});

test('an invalid file raises its alert, and the plan of the last valid one is not called in sync', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const watch = await watched(fleet);
  await watch.looks('home');

  fleet.write(FILE, `${fleet.texts['home']}sysctls: {}\n`);
  await fleet.told('firing home FileInvalid');
  expect(await watch.view('clusters/home/plan')).toMatchObject({ tone: 'bad' });
  expect((await watch.view('fleet')).clusters).toMatchObject([{ plan: { word: 'invalid file' } }]);

  fleet.write(FILE, fleet.texts['home'] ?? '');
  await fleet.told('resolved home FileInvalid');
});
