import { expect, test } from 'vitest';
import type { RunResult } from '../../lifecycle/core/index.ts';
import { createColours } from './colours.ts';
import { renderEnding } from './run-ending.ts';

const PASSWORD = { what: 'password', path: 'password.yaml', safeguard: 'Commit password.yaml.' };

function linesOf(result: Partial<RunResult>): readonly string[] {
  const whole: RunResult = { exit: 0, message: 'home is up', outcomes: [], conditions: [], ...result };

  return renderEnding(whole, { colours: createColours(false), flags: ' --file a.yaml' }).split('\n');
}

test('one "Next:" lists the instruction that protects data before the next command', () => {
  expect(linesOf({ saved: [PASSWORD], next: 'ichor kubeconfig' })).toEqual([
    'done: home is up',
    'Saved password: password.yaml',
    'Next:',
    '  Commit password.yaml.',
    '  ichor kubeconfig --file a.yaml',
  ]);
});

test('a failed run still gives that instruction, and ends with what to do', () => {
  expect(linesOf({ exit: 3, message: 'a step failed', hint: 'Try again.', saved: [PASSWORD] })).toEqual([
    'Saved password: password.yaml',
    'not done: a step failed',
    '  hint: Try again.',
    'Next: Commit password.yaml.',
  ]);
});

test('the instruction of a rotation moves from its hint to "Next:"', () => {
  const safeguard = 'Commit secrets.yaml.';

  expect(linesOf({ hint: `${safeguard}\nA copy is kept.`, safeguard }).slice(1)).toEqual([
    '  hint: A copy is kept.',
    'Next: Commit secrets.yaml.',
  ]);
});
