import { spawnSync } from 'node:child_process';
import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { wasKilledOn } from './holder.ts';

const ended = spawnSync('true').pid;

test.each([
  ['runs here', process.pid, hostname(), true],
  ['was killed here', ended, hostname(), false],
  ['is on another computer', ended, 'elsewhere.example', true],
])('wasKilledOn classifies a run that %s', (_, pid, host, mayRun) => {
  expect(wasKilledOn(hostname(), `\`ichor apply\` (process ${pid} on ${host}, run 0a1b)`)).toBe(!mayRun);
});
