import { spawnSync } from 'node:child_process';
import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { sayOtherRun } from './other-run.ts';

const ended = spawnSync('true').pid;

test.each([
  ['runs here', process.pid, hostname(), true],
  ['was killed here', ended, hostname(), false],
  ['is on another computer', ended, 'elsewhere.example', true],
])('a run that %s', async (_, pid, host, isNamed) => {
  const { context } = silentContext('/');
  let said = '';
  const stderr = { ...context.process.stderr, write: (text: string) => void (said += text) };

  await sayOtherRun(
    { ...context, process: { ...context.process, stderr } },
    { otherRun: async () => `\`ichor apply\` (process ${pid} on ${host}, run 0a1b)` },
  );

  expect(said.includes('Another run')).toBe(isNamed);
});
