import { expect, test } from 'vitest';
import { explainMissingLeader, type MemberView } from './quorum.ts';

test.each<readonly [readonly MemberView['state'][], RegExp, boolean]>([
  [['no-leader', 'has-leader', 'has-leader'], /cut off; cp-2 and cp-3 have quorum/, false],
  [['no-leader', 'absent', 'has-leader'], /cut off; cp-3 has quorum/, false],
  [['no-leader', 'unknown', 'unknown'], /^$/, false],
  [['has-leader', 'has-leader', 'absent'], /^$/, false],
  [['no-leader', 'no-leader', 'absent'], /lost quorum/, false],
  [['no-leader', 'absent', 'absent'], /lost quorum/, true],
  [['no-leader', 'absent'], /lost quorum/, true],
  [['no-leader'], /lost quorum/, true],
])('the views %j mean %s; a restore is mentioned: %s', (states, verdict, mentionsRestore) => {
  const { message = '', hint = '' } =
    explainMissingLeader(states.map((state, index) => ({ node: `cp-${index + 1}`, state }))) ?? {};

  expect(message).toMatch(verdict);
  expect(hint.includes('restore')).toBe(mentionsRestore);
});
