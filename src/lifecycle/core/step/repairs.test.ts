import { expect, test } from 'vitest';
import { NOT_READY, READY, RUNNING, secure, VOTER } from '../../../../test/support/step-table.ts';
import { mayRepair } from './repairs.ts';

test.each([
  ['a worker that is not Ready', secure('w-1', RUNNING, NOT_READY), true],
  ['a Ready worker', secure('w-1', RUNNING, READY), false],
  ['a healthy voter', secure('cp-1', RUNNING, VOTER, NOT_READY), false],
] as const)('whether a network change on %s is a repair', (...[, node, expected]) => {
  const difference = {
    document: 'BlackholeRouteConfig/a',
    path: '',
    change: 'removed',
    effect: { kind: 'network' },
  } as const;

  expect(mayRepair(node, difference)).toBe(expected);
});
