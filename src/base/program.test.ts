import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import {
  endingText,
  isMissing,
  outputOf,
  runProgram,
  runProgramSync,
  secretCommandFailure,
  type ProgramOptions,
} from './program.ts';
import { IchorError } from './errors.ts';
import { DeadlineExceeded } from './system.ts';

const shell = (script: string, options?: ProgramOptions) => runProgram('sh', ['-c', script], options);
/** Never ends by itself. */
const FOREVER = 'exec tail -f /dev/null';

test('the result has the exit code and both outputs', async () => {
  const result = await shell('cat; echo "$WHY" >&2; exit 3', { input: 'grüß', env: { ...process.env, WHY: 'broken' } });

  expect(result).toEqual({ ending: { kind: 'exited', code: 3 }, stdout: 'grüß', stderr: 'broken\n' });
  expect(() => outputOf(result)).toThrow('broken');
});

test('a timeout is reported with its duration', async () => {
  const result = await shell(FOREVER, { timeoutMs: 1 });

  expect(result.ending).toEqual({ kind: 'timed-out', timeoutMs: 1 });
  expect(endingText({ kind: 'timed-out', timeoutMs: 30_000 })).toBe('it timed out after 30 s');
  expect(() => outputOf(result)).toThrow(DeadlineExceeded);
});

test('an abort rejects with its own reason, and ends the program', async () => {
  const controller = new AbortController();
  const reason = new Error('Ctrl-C');
  const exited = Promise.withResolvers<unknown>();

  const running = shell(FOREVER, {
    signal: controller.signal,
    timeoutMs: 3_600_000,
    onStart: (child) => exited.resolve(once(child, 'exit')),
  });
  controller.abort(reason);

  await expect(running).rejects.toBe(reason);
  expect(await exited.promise).toEqual([null, 'SIGTERM']);
});

test('no program starts after an abort', async () => {
  const started: unknown[] = [];

  const running = shell('true', { signal: AbortSignal.abort('too late'), onStart: (child) => started.push(child) });

  await expect(running).rejects.toBe('too late');
  expect(started).toEqual([]);
});

test('with `stop`, the call waits until the program is gone', async () => {
  let hasExited = false;

  const { ending } = await shell(FOREVER, {
    timeoutMs: 1,
    onStart: (child) => child.once('exit', () => (hasExited = true)),
    stop: (child) => child.kill('SIGKILL'),
  });

  expect([ending.kind, hasExited]).toEqual(['timed-out', true]);
});

test('a signal from elsewhere is no timeout', async () => {
  const { ending } = await shell('kill -KILL $$', { timeoutMs: 3_600_000 });

  expect(ending).toEqual({ kind: 'killed', signal: 'SIGKILL' });
});

test('output can be limited, or cut to its end', async () => {
  expect((await shell(`echo 123456; ${FOREVER}`, { maxOutputBytes: 5 })).ending.kind).toBe('too-much-output');
  expect((await shell('printf 123456', { tailLength: 2 })).stdout).toBe('56');
});

test('input and output can be streams, and the output ends even if the program is missing', async () => {
  const copied = new PassThrough();
  const empty = new PassThrough();

  await shell('cat', { input: Readable.from(['a', 'b']), output: copied });
  const result = await runProgram('no-such-program', [], { output: empty });

  expect([await text(copied), await text(empty), isMissing(result)]).toEqual(['ab', '', true]);
});

test.each([
  ['exit 2', 'exited', {}],
  [FOREVER, 'timed-out', { timeoutMs: 1 }],
  ['echo 123456', 'too-much-output', { maxOutputBytes: 2 }],
])('a blocking run of `%s` ends as %s', (script, kind, limits) => {
  expect(runProgramSync('sh', ['-c', script], { timeoutMs: 3_600_000, ...limits }).ending.kind).toBe(kind);
});

test("a secret's command fails with its ending, never with its output, and an interruption stays one", async () => {
  const failure = await runProgram('sh', ['-c', 'echo hunter2 >&2; exit 3']).then(outputOf).catch(secretCommandFailure);
  const interruption = new IchorError('interrupted', 'stopped by SIGINT');

  expect(failure).toBe('the command failed: exit code 3');
  expect(() => secretCommandFailure(interruption)).toThrow(interruption);
});
