/** Backups with real programs: SeaweedFS as the S3 store, `age`, `tar` and `zstd`, and Talos' own etcd for the rehearsal. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { rootCertificates } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createS3Place } from '../../src/backup/places/s3.ts';
import { tryInEtcd } from '../../src/backup/trial-etcd.ts';
import { verifySnapshot } from '../../src/backup/verify-snapshot.ts';
import { wallClock } from '../../src/base/system.ts';
import { proxiedFetch } from '../../src/images/proxied-fetch.ts';
import { describeBackupPlace } from '../contract/backup/backup-place.ts';
import { openBackedUp, type BackedUp } from '../support/backed-up.ts';
import { real } from '../support/real.ts';
import { startSeaweed, type Seaweed } from '../support/seaweed.ts';

const weed = real('weed');
const etcd = real('etcd-of-talos-1.13.9');
const KEYS = { accessKeyId: 'test-key', secretAccessKey: 'test-secret' };
// With a CA, requests go through undici, as do all of a command that has already talked to Kubernetes.
const fetch = proxiedFetch(() => undefined, rootCertificates[0]);
const signal = new AbortController().signal;

describe.skipIf(weed === undefined)('backups with real programs', () => {
  let world: BackedUp;
  let store: Seaweed;
  let endpoint = '';
  let env: Record<string, string>;
  const open = (prefix: string, more = {}) =>
    createS3Place({ ...KEYS, endpoint, region: 'us-east-1', bucket: 'backups', prefix, fetch, signal, ...more });
  const sh = (script: string) =>
    execFileSync('bash', ['-eo', 'pipefail', '-c', script], { cwd: world.path(), encoding: 'utf8' });

  beforeAll(async () => {
    world = await openBackedUp();
    store = await startSeaweed(weed ?? '', world.path('weed'), fetch);
    endpoint = store.endpoint;
    env = {
      AWS_ENDPOINT_URL: endpoint,
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
    };
    for (const [name, text] of Object.entries(KEYS)) world.lab.writeFile(name, text);
    const s3 = { endpoint, accessKeyId: { file: 'accessKeyId' }, secretAccessKey: { file: 'secretAccessKey' } };
    const backup = { to: 's3://backups/lab', s3, recipients: [world.recipient], retention: { weekly: 1 } };
    world.lab.edit((file) => Object.assign(file, { backup }));
  }, 240_000);

  afterAll(async () => {
    await store.stop();
    await world.lab.close();
  });

  describeBackupPlace('SeaweedFS', open);

  test('a wrong key and a missing bucket are errors that say so, and show no key', async () => {
    const denied = await world.offline(
      'backup list --from s3://backups/lab',
      { ...env, AWS_SECRET_ACCESS_KEY: 'wrong' },
      world.path('weed'),
    );

    expect(denied).toMatchObject({ code: 3, stderr: expect.stringContaining('refuses the credentials') });
    expect(denied.stderr).not.toContain(KEYS.accessKeyId);
    await expect(open('a', { bucket: 'missing' }).list()).rejects.toMatchObject({ code: 'not-found' });
  });

  test('backups in a bucket are listed and pruned, and verified with nothing but the environment', async () => {
    await world.backup('--to s3://backups/lab');
    const newest = await world.backup('--to s3://backups/lab');

    // On the clock that dated them: the simulation's runs ahead of this computer's.
    expect((await world.lab.ichor('backup prune --from s3://backups/lab')).text).toContain('Deleted 1 backup; 1 kept.');
    const { backups } = JSON.parse((await world.offline('backup list --output json')).stdout);
    expect(backups).toMatchObject([{ location: newest, source: 'ichor' }]);
    expect(await world.offline(`backup verify ${newest}`, env, world.path('weed'))).toMatchObject({ code: 0 });
  });

  test('age and tar open a backup, and Ichor reads its snapshot in each form that talos-backup writes', async () => {
    const location = await world.backup();
    mkdirSync(world.path('out'));
    sh(`age --decrypt --identity home/.config/sops/age/keys.txt ${location} | tar -x -C out`);
    expect(readdirSync(world.path('out')).toSorted()).toEqual(['etcd.snapshot', 'files', 'manifest.json']);
    expect(readFileSync(world.path('out/files/secrets.yaml'))).toEqual(readFileSync(world.path('secrets.yaml')));

    const encrypt = `age --recipient ${world.recipient}`;
    for (const [suffix, filter] of Object.entries({
      '': 'cat',
      '.zst': 'zstd',
      '.age': encrypt,
      '.zst.age': `zstd | ${encrypt}`,
    })) {
      const name = `lab-2026-03-04T05:06:07Z.snap${suffix}`;
      sh(`cat out/etcd.snapshot | ${filter} > theirs`);
      await open('theirs').write(name, Readable.from([readFileSync(world.path('theirs'))]));
      const { stdout } = await world.offline(`backup verify s3://backups/theirs/${name} --output json`);
      expect(JSON.parse(stdout)).toMatchObject({ nodes: ['cp-1'], takenAt: Date.parse('2026-03-04T05:06:07Z') });
    }

    sh('zstd < out/etcd.snapshot | head -c -20 > cut.zst');
    expect((await world.offline('backup verify cut.zst')).stderr).toContain('is truncated');
  });

  test.skipIf(etcd === undefined)(
    'a real etcd serves as many keys from its own snapshot as Ichor counts, after deletions and a compaction',
    async () => {
      const bytes = gunzipSync(readFileSync('test/fixtures/etcd/snapshot.db.gz'));
      const snapshot = await verifySnapshot([bytes], 'stream', { countsObjects: true });
      if (snapshot.kind !== 'whole') throw new Error(snapshot.why);

      // The index that a new member must not see lies across the ends of chunks.
      const pieces = bytes
        .toString('latin1')
        .split(/(?<=consistent_i)|(?<=consistent_index.{3})/s)
        .map((text) => Buffer.from(text, 'latin1'));

      const served = await tryInEtcd({
        program: etcd ?? '',
        chunks: Readable.from(pieces),
        snapshot,
        keys: [],
        clock: wallClock,
        signal,
      });

      expect(Object.values(snapshot.contents.objects ?? {}).reduce((sum, count) => sum + count)).toBe(served.count);
      expect([served.count, snapshot.contents.etcd]).toEqual([81, '3.6.0']);
    },
  );

  test.skipIf(etcd === undefined)(
    'a rehearsal starts the etcd on the PATH, and fails with its words where that does not start',
    async () => {
      const location = await world.backup();
      for (const folder of ['good', 'bad']) mkdirSync(world.path(folder));
      symlinkSync(etcd ?? '', world.path('good/etcd'));
      writeFileSync(world.path('bad/etcd'), '#!/bin/sh\necho "panic: invalid downgrade" >&2\n', { mode: 0o755 });
      const rehearse = (folder: string) =>
        world.offline(`restore ${location} --rehearse`, { PATH: world.path(folder) });

      expect(await rehearse('good')).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/etcd 3\.6\.\d+ started from the backup/),
      });
      expect(await rehearse('bad')).toMatchObject({ code: 3, stderr: expect.stringContaining('invalid downgrade') });
    },
  );
});
