/** `ichor backup` and the files that it writes, by the commands that a user types. */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createFolderPlace } from '../../../src/backup/places/folder.ts';
import { decryptAge, encryptAge } from '../../../src/secrets/age.ts';
import { openBackedUp, type BackedUp } from '../../support/backed-up.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { at } from '../../talos/lab/facts.ts';
import { describeBackupPlace } from './backup-place.ts';

let world: BackedUp;
let location: string;
let tar: Buffer;
const settings = (more: object) =>
  world.lab.edit((file) => Object.assign(file, { backup: { recipients: [world.recipient], ...more } }));

beforeAll(async () => {
  world = await openBackedUp();
  settings({});
  location = await world.backup();
  tar = Buffer.from((await decryptAge(readFileSync(world.path(location)), [world.identity])) ?? []);
}, 120_000);
afterAll(() => world.lab.close());

describeBackupPlace('a folder', (path) => createFolderPlace(world.path('places', path)));

test('a backup is private and encrypted, and verifies without a cluster file, also when it was decrypted', async () => {
  const elsewhere = world.path('elsewhere');
  mkdirSync(elsewhere);
  writeFileSync(world.path('plain.tar'), tar);

  for (const file of [location, 'plain.tar']) {
    const { stdout } = await world.offline(`backup verify ../${file} --output json`, {}, elsewhere);
    expect(JSON.parse(stdout)).toMatchObject({
      cluster: 'lab',
      isEncrypted: file === location,
      talos: 'v1.13.9',
      kubernetes: 'v1.34.3',
      etcd: '3.6.0',
      nodes: ['cp-1'],
      files: ['cluster.yaml', 'secrets.yaml'],
    });
  }

  expect(statSync(world.path(location)).mode & 0o777).toBe(0o600);
  const keyless = await runInProcess(['backup', 'verify', location], world.path());
  expect(keyless).toMatchObject({ code: 1, stderr: expect.stringContaining('no available age key decrypts it') });
});

test.each([
  ['is cut in its snapshot', (bytes: Buffer) => bytes.subarray(0, bytes.length - 6000), 'is truncated'],
  ['is cut before its manifest', (bytes: Buffer) => bytes.subarray(0, bytes.indexOf('manifest.json')), 'is truncated'],
  ['has a changed file', (bytes: Buffer) => changed(bytes, 'name: lab', 'name: lob'), 'cluster.yaml is changed'],
  [
    'has a changed object',
    (bytes: Buffer) => changed(bytes, 'minions/cp-1', 'minions/cp-2'),
    'checksum does not match',
  ],
  ['leads out of the folder', (bytes: Buffer) => changed(bytes, '"path": "clu', '"path": "../'), 'no valid manifest'],
  ['is of a newer Ichor', (bytes: Buffer) => changed(bytes, '"v": 1', '"v": 2'), 'written by a newer Ichor'],
])('a backup that %s is refused by verify and by restore', async (_, spoil, message) => {
  writeFileSync(world.path('spoiled.tar'), spoil(tar));

  for (const command of ['backup verify spoiled.tar', 'restore spoiled.tar --yes'])
    expect(await world.offline(command)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
});

function changed(bytes: Buffer, from: string, to: string): Buffer {
  return Buffer.from(bytes.toString('latin1').replace(from, to), 'latin1');
}

test('a backup without recipients is refused unless plaintext is asked for', async () => {
  settings({ recipients: [] });

  expect((await world.lab.ichor('backup --to open', 4)).text).toContain('--plaintext');
  expect(existsSync(world.path('open'))).toBe(false);
  expect(await world.backup('--to open --plaintext')).toMatch(/Z\.tar$/);
  settings({});
});

test('a backup has every file that the cluster file refers to, and an empty folder gets them back in their places', async () => {
  const { lab } = world;
  const files = {
    'repo/base.yaml': 'patches: ["@shared/sysctl.yaml"]\n',
    'repo/shared/sysctl.yaml': 'machine: { sysctls: { net.core.somaxconn: "4096" } }\n',
    'repo/lab/chart/Chart.yaml': 'name: own\n',
    'repo/lab/chart/templates/deep/pod.yaml': 'kind: Pod\n',
    'repo/lab/argo/install-9.0.3.yaml': 'kind: Pod\n',
    'repo/lab/kept.sops.yaml': 'items: []\n',
    'repo/lab/s3.key': 'secret\n',
    'repo/lab/secrets.yaml': readFileSync(world.path('secrets.yaml'), 'utf8'),
    'repo/.sops.yaml': 'creation_rules: []\n',
  };
  const own = {
    extends: '../base.yaml',
    gitops: { argocd: { manifests: ['argo/install-VERSION.yaml'] } },
    keep: { secrets: ['a/b'] },
    features: { 'metrics-server': { install: { chart: './chart' } } },
    variables: { TOKEN: { exec: ['pass', 'show', 'private-name'] } },
    backup: {
      recipients: [world.recipient],
      s3: { accessKeyId: { env: 'KEY_ID' }, secretAccessKey: { file: 's3.key' } },
    },
  };
  const { patches: _, ...file } = lab.file;
  for (const [name, text] of Object.entries(files)) lab.writeFile(name, text);
  lab.writeFile('repo/lab/cluster.yaml', JSON.stringify({ ...file, ...own }));
  const taken = await world.backup(`--to project --file ${world.path('repo/lab/cluster.yaml')}`);
  mkdirSync(world.path('new'));

  // A world without machines: the restore ends after it has unpacked the files.
  const { stderr } = await world.offline(`restore ../${taken} --dry-run --world none.json`, {}, world.path('new'));

  for (const [name, text] of Object.entries(files))
    expect(readFileSync(world.path(name.replace('repo', 'new')), 'utf8')).toBe(text);
  expect(stderr).toMatch(/Not in the backup: .*the environment variable KEY_ID/);
  expect(stderr).toContain('the output of pass');
  expect(stderr).not.toContain('private-name');
});

describe('pruning', () => {
  const fill = (folder: string, names: readonly string[]): void => {
    mkdirSync(world.path(folder));
    for (const name of names) copyFileSync(world.path(location), world.path(folder, name));
  };
  const ours = (time: string): string => `lab-2026-03-${time}-00-00Z.tar.age`;
  const left = (folder: string) => readdirSync(world.path(folder)).toSorted();

  test('prune keeps the newest of each period, the newest good backup, one dated ahead, and all that is not its own', async () => {
    settings({ retention: { hourly: 1, daily: 2, weekly: 2 } });
    const theirs = ['lab-2026-03-10T12:00:00Z.snap.age', 'lab-2026-03-10T13:00:00+02:00.snap.age'];
    const foreign = ['lab-2-2026-01-01T00-00-00Z.tar.age', 'notes.txt', 'etcd-2026-01-01T00-00-00.db.age'];
    const ahead = 'lab-2999-01-01T00-00-00Z.tar.age';
    const kept = [ahead, ...['10T08', '09T23', '08T12'].map(ours)];
    const gone = ['10T07', '09T01', '07T12', '01T12'].map(ours);
    fill('pruned', [...kept, ...gone, ...theirs, ...foreign]);
    writeFileSync(world.path('pruned', ours('10T09')), readFileSync(world.path(location)).subarray(0, 5000));
    const before = left('pruned');

    await world.offline('backup prune --from pruned --dry-run');
    expect(left('pruned')).toEqual(before);
    const result = await world.offline('backup prune --from pruned');

    expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining(`${ours('10T09')} cannot be decrypted`) });
    expect(left('pruned')).toEqual([ours('10T09'), ...kept, theirs[0], ...foreign].toSorted());
  });

  test('prune deletes nothing without a retention, without the key, or when no backup is good', async () => {
    const names = ['08T01', '09T01', '10T01'].map(ours);
    fill('unsure', names);
    settings({});
    expect((await world.offline('backup prune --from unsure')).code).toBe(1);

    settings({ retention: { daily: 1 } });
    expect((await world.offline('backup prune --from unsure', { SOPS_AGE_KEY: '' })).code).toBe(1);
    for (const name of names) writeFileSync(world.path('unsure', name), 'nothing');

    expect((await world.offline('backup prune --from unsure')).stderr).toContain('no backup in unsure is usable');
    expect(left('unsure')).toEqual(names);
  });
});

test('status warns while there is no backup or the newest is older than the file wants', async () => {
  settings({ maxAge: '5m' });
  const status = async () => (await world.lab.ichor('status')).text;

  expect(await status()).toContain('There is no backup');
  await world.backup('');
  expect(await status()).not.toContain('the limit is');

  await world.lab.wait(6 * 60_000);
  expect(await status()).toContain('The newest backup is 6 minutes old (the limit is 5 minutes).');
  settings({});
});

test('a rehearsal decrypts a Secret with the bundle in the backup, and says that it had no etcd to start', async () => {
  const { code, stdout } = await world.offline(`restore ${location} --rehearse`);

  expect(code).toBe(0);
  expect(stdout).toContain(
    `Key "key2" from the backup's secrets.yaml successfully decrypted Secret kube-system/bootstrap-token-`,
  );
  expect(stdout).toContain('did not test the backup in a local etcd');
});

test('a restore brings back a lost bundle, and sets the running cluster back only with its own consent', async () => {
  const bundle = readFileSync(world.path('secrets.yaml'), 'utf8');
  rmSync(world.path('secrets.yaml'));

  const { text } = await world.lab.ichor(`restore ${location} --yes --confirm erase:cp-1`, 4);

  expect(text).toContain('--confirm overwrite:etcd');
  expect(readFileSync(world.path('secrets.yaml'), 'utf8')).toBe(bundle);
  expect((await world.lab.ichor(`recover --snapshot ${location} --yes --confirm erase:cp-1`, 4)).text).toContain(
    'nothing to recover',
  );
});

test("an earlier version's .db.age copy is restored, and without recipients the present data is saved without the bundle", async () => {
  const start = tar.indexOf('etcd.snapshot') + 512;
  const snapshot = tar.subarray(start, start + Number.parseInt(tar.toString('latin1', start - 388, start - 376), 8));
  writeFileSync(
    world.path('etcd-2026-03-04T05-06-07.db.age'),
    await encryptAge(snapshot, { recipients: [world.recipient] }),
  );
  settings({ recipients: [] });

  const { text } = await world.lab.ichor(
    'restore etcd-2026-03-04T05-06-07.db.age --yes --confirm overwrite:etcd,erase:cp-1',
  );

  expect(text).toContain('lab is running with the data from 2026-03-04 05:06 UTC');
  const [copy] = /\S+before-recovery\.tar$/m.exec((await world.lab.ichor('backup list')).text) ?? [];
  expect(JSON.parse((await world.offline(`backup verify ${copy} --output json`)).stdout)).toMatchObject({
    files: ['cluster.yaml'],
    notIncluded: [expect.stringContaining('secrets.yaml')],
  });
});

test('the feature installs talos-backup with the snapshot role alone, runs it once, and has a policy for Cilium', async () => {
  const { lab } = world;
  lab.edit((file) => Object.assign(file, { features: { 'etcd-backup': { install: true } } }));
  expect(await world.offline('check')).toMatchObject({ code: 1 });

  settings({ to: 's3://backups/lab', s3: { endpoint: 'https://s3.example' } });

  expect((await lab.ichor('apply --yes')).text).toContain('talos-backup uploads a snapshot');

  const account = await lab.witness.get(
    '/apis/talos.dev/v1alpha1/namespaces/etcd-backup/serviceaccounts/talos-backup-talosconfig',
  );
  expect(at(account, 'spec', 'roles')).toEqual(['os:etcd:backup']);

  const job = JSON.stringify(await lab.witness.get('/apis/batch/v1/namespaces/etcd-backup/cronjobs/talos-backup'));
  for (const [name, value] of Object.entries({
    BUCKET: 'backups',
    S3_PREFIX: 'lab',
    AGE_X25519_PUBLIC_KEY: world.recipient,
  }))
    expect(job).toContain(JSON.stringify({ name, value }));

  expect((await lab.ichor('plan')).text).toContain('Nothing to do');
  expect((await world.offline('export feature etcd-backup')).stdout).toMatch(/toEntities:\s+- host\s+- remote-node/);
});
