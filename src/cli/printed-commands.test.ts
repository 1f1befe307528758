import { writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../test/support/cli-in-process.ts';
import { fileOf } from '../../test/support/cluster-shape.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

test.each([
  ['cluster.yaml', '`ichor explain LIST`'],
  ['other.yaml', '`ichor explain LIST -f other.yaml`'],
])('a hint of a command with -f %s is %s', async (file, command) => {
  writeFileSync(folder.path(file), fileOf({ controlPlanes: 1, workers: 0 }));

  expect((await folder.run(['explain', 'no-such-term', '-f', file])).stderr).toContain(command);
});

test('a suggested command repeats --world', async () => {
  writeFileSync(folder.path('cluster.yaml'), fileOf({ controlPlanes: 1, workers: 0 }));

  const { stderr } = await folder.run(['explain', 'no-such-term', '--world', 'world.json']);

  expect(stderr).toContain('`ichor explain LIST --world world.json`');
});

test.each([
  ['kubeconfig'],
  ['talosconfig'],
  ['render'],
  ['secrets', 'check'],
  ['image', 'download'],
  ['export', 'balancer'],
])('`ichor %s` accepts --world', async (...words) => {
  const flagless = await folder.run([...words, '--no-such-flag']);

  expect(await folder.run([...words, '--world', 'world.json', '--no-such-flag'])).toEqual(flagless);
  expect(await folder.run([...words, '--world=world.json', '--no-such-flag'])).toEqual(flagless);
});
