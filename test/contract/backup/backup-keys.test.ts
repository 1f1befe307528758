/** A backup is good only if its own secrets bundle decrypts it, and every command that judges backups agrees. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listBackups } from '../../../src/app/backups/backup-places.ts';
import { openBundle } from '../../../src/app/credentials/secrets.ts';
import { takeAutomaticCopy } from '../../../src/app/backups/take-backup.ts';
import { chooseEnvironment } from '../../../src/app/environment/world.ts';
import { markerName, MissingKeyError } from '../../../src/backup/missing-key.ts';
import { requireCluster } from '../../../src/cli/cluster-file.ts';
import { openBackup } from '../../../src/cli/cluster/open-backup.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { openBackedUp } from '../../support/backed-up.ts';

/** A cluster with one good backup. Its bundle then gets another Secrets key than the cluster has. */
async function withOutdatedBundle() {
  const world = await openBackedUp();
  const { lab } = world;
  onTestFinished(() => lab.close());
  lab.edit((file) => Object.assign(file, { backup: { retention: { weekly: 1 }, maxAge: '5m' } }));
  const good = await world.backup('--plaintext');
  const current = readFileSync(world.path('secrets.yaml'), 'utf8');
  const [, key = ''] = /secretboxencryptionsecret: (\S+)/.exec(current) ?? [];
  lab.writeFile('secrets.yaml', current.replace(key, Buffer.alloc(32, 1).toString('base64')));
  const takeBad = async (): Promise<string> => {
    const { text } = await lab.ichor('backup --plaintext', 3);
    return /etcd is saved as (\S+),/.exec(text)?.[1] ?? text;
  };

  return { ...world, good, key, takeBad, pull: () => lab.writeFile('secrets.yaml', current) };
}

test('with an outdated bundle etcd is saved, the command fails, and the backup counts nowhere', async () => {
  const { lab, good, takeBad, pull } = await withOutdatedBundle();
  await lab.wait(6 * 60_000);

  const bad = await takeBad();

  expect((await lab.ichor(`backup verify ${bad}`, 1)).text).toContain('lacks the secretbox key key2');
  expect((await lab.ichor('backup list')).text).toContain('ichor (key missing)');
  expect((await lab.ichor('backup prune')).text).toContain('Deleted 0 backups; 2 kept.');

  await lab.ichor(`backup verify ${good}`);
  await lab.ichor(`restore ${bad} --rehearse`, 3);
  pull();
  expect((await lab.ichor('status')).text).toContain('The newest backup is 6 minutes old');
  expect((await lab.ichor(`restore ${bad} --rehearse`)).text).toContain('A restore needs secrets.yaml too');

  await lab.ichor('backup --plaintext');
  await lab.ichor('backup prune');
  expect(readdirSync(dirname(bad))).toHaveLength(1);
});

test('verify and prune recognise such a backup of an earlier version, which recorded nothing', async () => {
  const { lab, good, takeBad } = await withOutdatedBundle();
  const bad = await takeBad();
  const marker = bad.replace(basename(bad), markerName(basename(bad)));
  rmSync(marker);
  writeFileSync(
    bad,
    readFileSync(bad, 'latin1').replace(/"missingKey".*/, (line) => ' '.repeat(line.length)),
    'latin1',
  );

  await lab.ichor(`backup verify ${bad}`, 1);
  await lab.ichor('backup prune --dry-run');
  expect(existsSync(marker)).toBe(false);

  await lab.ichor('backup prune');

  expect([good, bad, marker].filter((path) => !existsSync(path))).toEqual([]);
});

test.each(['its value', 'a variable'])('a backup is good if a patch sets the key by %s', async (form) => {
  const { lab, key, backup } = await withOutdatedBundle();
  lab.writeFile('key.txt', key);
  lab.writeFile('key.yaml', `cluster: { secretboxEncryptionSecret: "${form === 'its value' ? key : '${KEY}'}" }\n`);
  lab.edit((file) => Object.assign(file, { patches: ['@key.yaml'], variables: { KEY: { file: 'key.txt' } } }));

  const location = await backup('--plaintext');

  expect((await lab.ichor(`backup verify ${location}`)).text).toContain('is intact');
  await lab.ichor(`restore ${location} --rehearse`);
});

test('an automatic copy that is not good is stored and rejects, and before a recovery only warns', async () => {
  const { good, path } = await withOutdatedBundle();
  const said: string[] = [];
  const host = { ...silentContext(path(), {}).context, say: (text: string) => void said.push(text) };
  const cluster = await requireCluster(host, undefined);
  const environment = { ...chooseEnvironment(host, undefined), stateFolder: path('own') };
  const subject = { cluster, environment, bundle: await openBundle(host, cluster) };
  const stored = await openBackup(host, good, cluster);

  for (const occasion of [{}, { isBeforeWipe: true }])
    await expect(takeAutomaticCopy(host, subject, stored.read(), occasion)).rejects.toThrow(MissingKeyError);
  await takeAutomaticCopy(host, subject, stored.read(), { isBeforeRecovery: true });

  expect(said.at(-1)).toContain('warning: secrets.yaml does not decrypt');
  expect((await listBackups(host, cluster, environment)).map(({ isMissingKey }) => isMissingKey)).toEqual([
    true,
    true,
    true,
  ]);
});
