import { expect, test } from 'vitest';
import type { ProbeTries } from '../step/step-context.ts';
import { lastingLosses, lossOfTest, withTry } from './lost-results.ts';

const REFUSED = 'unexpected status from HEAD request: 401 Unauthorized';
const SLOW = 'i/o timeout';

test.each([
  ['pull:registry.test', [REFUSED], false],
  ['pull:registry.test', [REFUSED, REFUSED], true],
  ['pull:registry.test', [SLOW, SLOW, REFUSED], false],
  ['pull:registry.test', [REFUSED, SLOW, REFUSED], false],
  ['pull:registry.test', [SLOW, REFUSED, SLOW, REFUSED], true],
  ['log', [REFUSED, REFUSED], false],
])('with tries of 25 s, a failure of %s with %j is final: %s', (name, errors, isFinal) => {
  const attempts = errors.map((why) => [lossOfTest({ node: 'w-1', history: 'broke', test: name, what: name, why })]);
  let tries: ProbeTries = { since: 0, count: 0, faults: new Map() };

  for (const [index, losses] of attempts.entries()) tries = withTry(tries, losses, index * 25_000);

  expect(lastingLosses(attempts.at(-1) ?? [], tries, errors.length * 25_000)).toHaveLength(Number(isFinal));
});
