/** The built program on a Node.js that reports another version. */
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { OLDEST_NODE, VERSION } from '../../src/cli/version.ts';
import { PROGRAM, Sandbox } from '../support/cli.ts';

const INIT = ['init', '--name', 'home', '--subnet', '10.0.4.0/24'];

function sandboxOn(version: string): Sandbox {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.remove());

  const pretend = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
  sandbox.program = { command: [process.execPath, '--import', `data:text/javascript,${pretend}`, PROGRAM] };

  return sandbox;
}

test.each(['20.20.2', '24.11.0', '26.9.0'])('Node.js %s is refused before a command does anything', async (version) => {
  const sandbox = sandboxOn(version);

  const result = await sandbox.run(INIT);

  expect(result.code).toBe(1);
  expect(result.stderr).toContain(`needs Node.js ${OLDEST_NODE} or later, and ${process.execPath} is ${version}`);
  expect(existsSync(sandbox.path('cluster.yaml'))).toBe(false);
});

test.each([`${OLDEST_NODE}.0`, '27.0.0', '28.0.0-nightly20270101abc'])('Node.js %s runs a command', async (version) => {
  const sandbox = sandboxOn(version);

  const result = await sandbox.run(INIT);

  expect(result.code, result.stderr).toBe(0);
  expect(existsSync(sandbox.path('cluster.yaml'))).toBe(true);
});

test('an old Node.js still prints the version, which the steps of an update begin with', async () => {
  const result = await sandboxOn('20.20.2').run(['--version']);

  expect(result).toMatchObject({ code: 0, stdout: `${VERSION}\n` });
});
