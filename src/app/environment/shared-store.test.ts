/** Tests how environment variables select the store, and where a pod saves its etcd copies. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';
import { readAccess } from '../../store/kubernetes/access.ts';
import { generateIdentity } from '../../secrets/age.ts';
import { durableBackupLocation, listBackups, openPlaceForCopies } from '../backups/backup-places.ts';
import { loadFile } from '../project/cluster-file.ts';
import { throwawayBundle } from '../credentials/secrets.ts';
import { takeAutomaticCopy } from '../backups/take-backup.ts';
import { chooseEnvironment } from './world.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());
const POD = { ICHOR_STORE: 'kubernetes:ichor-store', KUBERNETES_SERVICE_HOST: '127.0.0.1' };
const hostOf = (env: Record<string, string>) => silentContext(folder.path(), env).context;

test('a simulation ignores the store that is configured for real machines', () => {
  writeFileSync(folder.path('world.json'), JSON.stringify({ v: 1, speed: 1, pid: 1, sockets: {} }));

  expect(chooseEnvironment(hostOf(POD), 'world.json').store.isShared).toBe(false);
  expect(chooseEnvironment(hostOf(POD), undefined).store.isShared).toBe(true);
});

test.each([
  [{ ICHOR_STORE: 'kubernetes' }, 'ICHOR_STORE is not a valid store'],
  [{ ICHOR_STORE: 'kubernetes:../x' }, 'ICHOR_STORE is not a valid store'],
  [{ ...POD, ICHOR_STORE_LEASE: '1m' }, 'must be a number of seconds'],
])('%j is refused', (env, why) => {
  expect(() => chooseEnvironment(hostOf(env), undefined)).toThrow(why);
});

describe('a kubeconfig', () => {
  const accessBy = (user: string, server = 'https://[fd00::1]:6443', context = 'a') => {
    const cluster = `{ server: "${server}", certificate-authority: ca.crt }`;
    const text = `{ contexts: [{ name: a, context: { cluster: c, user: u } }], clusters: [{ name: c, cluster: ${cluster} }], users: [{ name: u, user: ${user} }] }`;
    for (const [name, content] of Object.entries({ kubeconfig: text, 'ca.crt': 'CA', token: 'from-file\n' }))
      writeFileSync(folder.path(name), content);
    return readAccess({ ICHOR_STORE_KUBECONFIG: folder.path('kubeconfig'), ICHOR_STORE_CONTEXT: context }, '/');
  };

  test('may refer to files in its own folder', () => {
    expect(accessBy('{ tokenFile: token }')).toMatchObject({
      target: { host: 'fd00::1', port: 6443 },
      credentials: { caPem: 'CA', headers: { authorization: 'Bearer from-file' } },
    });
  });

  test.each<[Parameters<typeof accessBy>, string]>([
    [['{ exec: { command: login } }'], 'no certificate and no token'],
    [['{ token: hunter2 }', 'http://store.example'], 'is not https://HOST[:PORT]'],
    [['{ token: hunter2 }', undefined, 'b'], 'it has no context "b"'],
    [['{ token: hunter2 ]'], 'it is not valid YAML'],
  ])('with %j is refused, and the error does not reveal its token', (given, why) => {
    expect(() => accessBy(...given)).toThrow(why);
    expect(() => accessBy(...given)).not.toThrow('hunter2');
  });
});

describe('in a pod', () => {
  async function pod(backup: string, env: Record<string, string> = {}, recipient = '') {
    writeFileSync(
      folder.path('cluster.yaml'),
      `${SOUND}${backup === '' ? '' : `\nbackup: { to: "${backup}", recipients: [${recipient}] }\n`}`,
    );
    const host = hostOf({ ...POD, ...env });
    const { cluster } = await loadFile(host, 'cluster.yaml');
    if (cluster === undefined) throw new Error('the file has errors');

    return { host, cluster, around: chooseEnvironment(host, undefined) };
  }

  test.each(['', 'backups'])(
    'an etcd copy is refused if it would be lost with the pod (`backup.to`: "%s")',
    async (to) => {
      const { host, cluster, around } = await pod(to);

      expect(() => durableBackupLocation(cluster, around)).toThrow('would be lost with this pod');
      await expect(openPlaceForCopies(host, cluster, around, true)).rejects.toThrow('would be lost with this pod');
    },
  );

  test('etcd copies are saved on the volume', async () => {
    const { cluster, around } = await pod('', { ICHOR_VOLUME: '/backups' });

    expect(durableBackupLocation(cluster, around)).toBe(`/backups/snapshots/${cluster.name}`);
    // The state folder is not shared, because each replica keeps its own Git clone in it.
    expect(around.stateFolder).not.toContain('/backups');
  });

  test('pre-upgrade copies are encrypted under `backup.to`; the last three are kept, and can be listed outside the pod', async () => {
    const { host, cluster, around } = await pod(folder.path('share'));
    const bundle = await throwawayBundle(host, cluster.talos);
    const { recipient } = await generateIdentity();
    const encrypting = (await pod(folder.path('share'), {}, recipient)).cluster;
    const snapshot = gunzipSync(readFileSync(new URL('../../../test/fixtures/etcd/snapshot.db.gz', import.meta.url)));
    const save = (day: number, isEncrypted = true) => {
      const environment = { ...around, clock: { ...around.clock, now: () => Date.UTC(2026, 0, day) } };
      return takeAutomaticCopy(
        host,
        { cluster: isEncrypted ? encrypting : cluster, environment, bundle },
        Readable.from([snapshot]),
      );
    };

    for (const day of [1, 2, 3, 4]) await save(day);

    const person = hostOf({ ICHOR_STORE: POD.ICHOR_STORE });
    const listed = await listBackups(person, cluster, chooseEnvironment(person, undefined));
    expect(listed.map(({ takenAt }) => new Date(takenAt).getUTCDate())).toEqual([4, 3, 2]);
    expect(readdirSync(folder.path('share', 'snapshots', cluster.name))).toHaveLength(3);
    await expect(save(5, false)).rejects.toThrow('unencrypted');
  });
});
