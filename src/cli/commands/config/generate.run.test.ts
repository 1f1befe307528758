import { existsSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../../../test/support/cli-in-process.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

test('nothing is written if any output file exists, since the files must share their secrets', async () => {
  writeFileSync(folder.path('worker.yaml'), 'of another cluster');

  const { stderr } = await folder.run(['config', 'generate', 'home', 'https://10.0.4.100:6443']);

  expect(stderr).toContain('worker.yaml already exists');
  expect(existsSync(folder.path('controlplane.yaml'))).toBe(false);
});
