import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runInProcess, GENERATE_QUICKLY } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-stdout-'));
const ichor = (...words: string[]): ReturnType<typeof runInProcess> => runInProcess(words, folder, { HOME: folder });
afterAll(() => rmSync(folder, { recursive: true }));
beforeAll(async () => {
  writeFileSync(join(folder, 'cluster.yaml'), `secrets: secrets.yaml\n${SOUND}`);
  writeFileSync(
    join(folder, 'nodes.json'),
    '[{"name":"a","role":"controlplane","ip":"10.0.4.9","mac":"00:23:24:00:00:09"}]',
  );
  await ichor(...GENERATE_QUICKLY, '--to', 'secrets.yaml');
  await ichor('config', 'generate', 'a', 'https://10.0.4.9:6443', '--output-dir', 'configs');
});

test.each([
  ['kubeconfig --to -', 'kind: Config'],
  ['talosconfig --to -', 'context: homelab'],
  ['export instructions --to -', 'Talos'],
  ['import nodes nodes.json --to -', 'ichor: 1'],
  ['config patch configs/worker.yaml --patch {"debug":true} --output -', 'debug: true'],
])('`ichor %s` prints to stdout, and creates no file named -', async (line, expected) => {
  const { stdout, stderr } = await ichor(...line.split(' '));

  expect(stdout, stderr).toContain(expected);
  expect(existsSync(join(folder, '-'))).toBe(false);
});

test('the error for a refused patch points out an invisible character in the patch', async () => {
  writeFileSync(join(folder, 'patch.yaml'), 'machine:\n  sysctls:\n    a.b:\u00A0"1"\n');
  const { stderr } = await ichor('config', 'patch', 'configs/worker.yaml', '--patch', '@patch.yaml');

  expect(stderr).toContain(
    'In line 3, column 9 of the patch there is an invisible character: a no-break space (U+00A0)',
  );
});
