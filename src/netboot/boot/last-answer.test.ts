import { expect, test } from 'vitest';
import { lastAnswer } from './last-answer.ts';
import { NOT_ANSWERED, type BootStep } from './timeline.ts';

const answer = (step: BootStep, since: number, detail?: string) =>
  lastAnswer('w-1', { steps: [{ step, time: 100, detail }] }, since);

test('a machine that was sent to its disk comes with the command that netboots it', () => {
  expect(answer('told-disk', 100)).toEqual({
    text: 'the boot server last told it to boot from its disk',
    hint: expect.stringContaining('`boot w-1`'),
  });
});

test('a request that got no answer is not reported as an offer', () => {
  expect(answer('asked', 0, NOT_ANSWERED)?.text).toBe('the boot server did not answer its last request');
});

test('nothing is said of an earlier boot, or of one that has reached Talos', () => {
  expect([answer('told-disk', 101), answer('maintenance', 0), answer('installed', 0)].filter(Boolean)).toEqual([]);
});
