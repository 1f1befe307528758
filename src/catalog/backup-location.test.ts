import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { loadCluster } from '../spec/load.ts';
import { installedFeatures } from '../spec/node-features.ts';
import { backupLocationProblem } from './backup-location.ts';
import { volumeRepositoryOf } from './features/volume-backup.ts';
import { parseS3Address } from './s3-address.ts';

const fileWith = (to: string): string => `${SOUND}backup: { to: ${JSON.stringify(to)} }\n`;

test.each([
  's3:https://s3.home.example/backups/home',
  's3:s3.amazonaws.com/backups',
  's3:/backups',
  'S3://backups/home',
  ' s3://backups/home',
  's3://https://s3.home.example/backups',
  's3://nas:9000/backups',
  's3://backups/../other',
  'https://s3.home.example/backups',
  'b2:backups:home',
  'sftp:me@nas:/backups',
  'me@nas:backups',
  '10.0.4.9:/export',
  '~/backups',
  '$HOME/backups',
  '${HOME}/backups',
])('`backup.to: %s` is an error', async (to) => {
  const { findings } = await loadCluster({ path: 'cluster.yaml', readFile: () => fileWith(to) });

  expect(findings).toMatchObject([{ severity: 'error' }]);
});

test.each(['backups', '/mnt/nas/a:b', './s3:old', './~', 's3://backups', 's3://tenant:backups/home'])(
  '`backup.to: %s` is a place, also once it is relative to the file',
  async (to) => {
    expect(backupLocationProblem((await loadSound(fileWith(to))).backup?.to ?? '')).toBeUndefined();
  },
);

test.each(['home', 'a#b', 'a?b', 'a%20b', '50%', 'a b', 'a//b/', './a/./b', 'a$(NODE)', 'a$$b', 'größe'])(
  'restic and Ichor read the prefix %s alike',
  async (prefix) => {
    const to = `s3://backups/${prefix}`;
    const features = 'features: { local-path: { install: true }, volume-backup: { install: true } }\n';
    const cluster = await loadSound(fileWith(to) + features);
    const job = installedFeatures(cluster).find(({ name }) => name === 'volume-backup')?.addon.objects;
    const [, path = ''] = /"S3_PATH","value":"([^"]*)"/.exec(JSON.stringify(job)) ?? [];

    expect(path).not.toMatch(/\$[($]/);
    expect(decodeURIComponent(new URL(`https://store/${path}`).pathname)).toBe(
      `/backups/${parseS3Address(volumeRepositoryOf(cluster.name, to))?.prefix}`,
    );
  },
);
