import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test, beforeAll, describe } from 'vitest';
import { CommandFolder, runInProcess } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';
import { generateBundle, renderBundle, decodePem } from '../../secrets/bundle.ts';
import { systemRandom } from '../../base/system.ts';
import { parse } from 'yaml';
import { delimiter } from 'node:path';
import { inspectCertificate } from '../../pki/inspect.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function writeSecrets(): Promise<void> {
  const bundle = await generateBundle({
    talos: 'v1.13.9',
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  writeFileSync(folder.path('secrets.yaml'), renderBundle(bundle));
}

test('a kubeconfig that has a different cluster with the same name is left unchanged', async () => {
  writeFileSync(folder.path('cluster.yaml'), `${SOUND}secrets: secrets.yaml\n`);
  await writeSecrets();
  expect(await folder.run(['kubeconfig', '--to', './config'])).toMatchObject({ code: 0 });

  const before = readFileSync(folder.path('config'), 'utf8');
  await writeSecrets();

  const refused = await folder.run(['kubeconfig', '--to', './config', '--control-planes']);

  expect(refused.code).not.toBe(0);
  expect(readFileSync(folder.path('config'), 'utf8')).toBe(before);
});

describe('a credential with fewer rights', () => {
  beforeAll(async () => {
    writeFileSync(folder.path('cluster.yaml'), `${SOUND.replace(/^name: .*/m, 'name: lab')}secrets: secrets.yaml\n`);
    await writeSecrets();
  });
  const read = (file: string) => parse(readFileSync(folder.path(file), 'utf8'));
  const run = async (line: string): Promise<void> =>
    expect(await folder.run(line.split(' '))).toMatchObject({ code: 0 });

  test.each([
    ['os:reader', 'reader@lab', ['os:reader']],
    ['reader,etcd:backup', 'etcd-backup+reader@lab', ['os:etcd:backup', 'os:reader']],
  ])("--role %s adds %s, and leaves the admin's context", async (roles, name, organization) => {
    await run(`talosconfig --to ${name}`);
    const before = read(name);

    await run(`talosconfig --to ${name} --role ${roles} --replace`);

    expect(read(name)).toMatchObject(before);
    expect(inspectCertificate(decodePem(read(name).contexts[name].crt)).organization.toSorted()).toEqual(organization);
  });

  test.each([
    ['--group viewers', 'viewers', ['viewers']],
    ['--group ops,dev --user kim', 'kim', ['dev', 'ops']],
    ['--user lee', 'lee', []],
  ])("%s adds a context for %s, and leaves the admin's", async (flags, user, organization) => {
    await run(`kubeconfig --to ${user}`);
    writeFileSync(
      folder.path(user),
      readFileSync(folder.path(user), 'utf8').replace(/server: .*/, 'server: https://tunnel.example'),
    );
    const before = read(user);

    await run(`kubeconfig --to ${user} ${flags}`);
    await run(`kubeconfig --to ${user} ${flags} --replace`);

    const name = `${user}@lab`;
    expect(read(user)).toMatchObject({
      'current-context': 'admin@lab',
      clusters: [...before.clusters, { name }],
      users: [...before.users, { name }],
      contexts: [...before.contexts, { name, context: { cluster: name, user: name } }],
    });
    expect(inspectCertificate(decodePem(read(user).users[1].user['client-certificate-data']))).toMatchObject({
      commonName: user,
      organization,
    });
  });

  test('it does not hide the current context of a later file in KUBECONFIG', async () => {
    writeFileSync(folder.path('first'), '');
    await run('kubeconfig --to second');

    await runInProcess(['kubeconfig', '--group', 'viewers'], folder.path(), { KUBECONFIG: `first${delimiter}second` });

    expect(read('first')).toMatchObject({ 'current-context': '', contexts: [{ name: 'viewers@lab' }] });
  });

  test.each([
    ['talosconfig', '--role', 'raeder'],
    ['talosconfig', '--role', ''],
    ['kubeconfig', '--group', ''],
    ['kubeconfig', '--user', ''],
    ['kubeconfig', '--group', 'admin'],
  ])('%s %s "%s" prints no credential', async (...words) => {
    expect(await folder.run([...words, '--print'])).toMatchObject({ code: 1, stdout: '' });
  });
});
