import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';

const folder = new CommandFolder();
const ichor = (line: string) => folder.run(line.split(' '));

beforeAll(async () => {
  await ichor('config generate t https://10.0.4.11:6443');
  await ichor('secrets generate --plaintext -o secrets.yaml');
  writeFileSync(folder.path('key.txt'), 'AGE-SECRET-KEY-1SAMPLE\n');
  writeFileSync(folder.path('.env'), 'TOKEN=sample\n');
  writeFileSync(folder.path('patch.yaml'), '- op: remove\n  path: /cluster/proxy\n');
  writeFileSync(folder.path('talenv.yaml'), 'NAME: t\n');
  writeFileSync(
    folder.path('talconfig.yaml'),
    `clusterName: t\ntalosVersion: v1.13.9\nkubernetesVersion: v1.34.2\nendpoint: https://10.0.4.11:6443
nodes: [{ hostname: a, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda }]\n`,
  );
});
afterAll(() => folder.remove());

test.each([
  ...['controlplane.yaml', 'worker.yaml', 'talosconfig', 'secrets.yaml', 'key.txt', '.env', 'patch.yaml'].map(
    (file) => ['talosctl controlplane.yaml --to', file],
  ),
  ['talosctl controlplane.yaml --secrets-to', 'controlplane.yaml'],
  ['talhelper --to', 'talconfig.yaml'],
  ['talhelper --to', 'talenv.yaml'],
])('import %s %s keeps that file', async (command, file) => {
  const before = readFileSync(folder.path(file), 'utf8');
  for (const force of ['', ' --force']) {
    const { code, stderr } = await ichor(`import ${command} ${file} --offline${force}`);
    expect(code).toBe(4);
    expect(stderr).not.toContain('--force');
  }

  expect(readFileSync(folder.path(file), 'utf8')).toBe(before);
});

test.each(['', 'draft\n', 'ichor: 1\n'])('--force replaces a file with %j', async (text) => {
  writeFileSync(folder.path('old.txt'), text);
  await ichor('import talhelper --offline --to old.txt --force');
  expect(readFileSync(folder.path('old.txt'), 'utf8')).toContain('name: t');
});

test('the folder of the cluster file is created', async () => {
  const { code } = await ichor('import talhelper --offline --to other/cluster.yaml');
  expect([code, existsSync(folder.path('other/cluster.yaml'))]).toEqual([0, true]);
});

test('the hint for a project that is named cluster.yaml works as printed', async () => {
  const own = new CommandFolder();
  onTestFinished(() => own.remove());
  writeFileSync(own.path('cluster.yaml'), readFileSync(folder.path('talconfig.yaml')));

  const [, command = ''] = /`ichor (import [^`]+)`/.exec((await own.run(['init'])).stderr) ?? [];

  expect(await own.run([...command.split(/\s+/), '--offline'])).toMatchObject({ code: 0 });
});

test('the two outputs cannot be one file', async () => {
  const { code } = await ichor('import talosctl controlplane.yaml --to x --secrets-to ./x --own-key --force');
  expect([code, existsSync(folder.path('x'))]).toEqual([4, false]);
});

test('the hint leads to an encrypted bundle without a key or .sops.yaml', async () => {
  const command = 'import talosctl controlplane.yaml --offline --to new/cluster.yaml --secrets-to new/s.sops.yaml';
  expect((await ichor(command)).stderr).toContain('again with --own-key');
  expect((await ichor(`${command} --own-key`)).stderr).toContain('Created an age key');
  expect(await ichor('secrets check new/s.sops.yaml')).toMatchObject({ code: 0 });
});

test.each([
  ['import controlplane.yaml', 'ichor import talosctl controlplane.yaml'],
  ['import .', 'ichor import talhelper'],
  ['init secrets.yaml', '--with-secrets secrets.yaml'],
  ['plan', 'hint: talconfig.yaml is'],
  ['init fresh.txt', 'ichor import talhelper'],
])('ichor %s names the way in', async (command, text) => {
  expect((await ichor(command)).stderr).toContain(text);
});
