import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CommandFolder } from '../../test/support/cli-in-process.ts';
import { SOUND } from '../../test/support/cluster-file.ts';

let folder: CommandFolder;
beforeEach(() => void (folder = new CommandFolder()));
afterEach(() => folder.remove());

function planWith(facts: object, padding = '') {
  const nodes = [{ node: 'cp-1', reached: { kind: 'secure', address: '10.0.4.101' }, facts }];
  const observation = { v: 1, at: 0, nodes, kubernetes: { kind: 'unread', why: 'not asked' } };
  writeFileSync(folder.path('cluster.yaml'), SOUND);
  writeFileSync(
    folder.path('seen.json'),
    JSON.stringify({ v: 1, cluster: 'homelab', observation, configs: {} }) + padding,
  );

  return folder.run(['plan', '--offline', '--observation', 'seen.json']);
}

test.each([
  ['missing facts count as unread', ''],
  ['the file may exceed the size limit for hand-written files', ' '.repeat(17 * 2 ** 20)],
])('an observation: %s', async (_, padding) => {
  const { code, stderr } = await planWith({}, padding);

  expect(code, stderr).toBe(2);
});

test.each([{ talos: null }, { talos: 'v1.13.9' }, { talos: { kind: 'read' } }])(
  '%j is refused as input',
  async (facts) => {
    const { code, stderr } = await planWith(facts);

    expect(code).toBe(1);
    expect(stderr).toContain('seen.json is not an observation');
  },
);
