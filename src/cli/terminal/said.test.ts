import { expect, test } from 'vitest';
import { Said } from './said.ts';

const FAULT = 'kube-apiserver keeps crashing on an unknown flag';
const CURE = 'Correct the flag in the file, and run `ichor apply`.';

test.each([
  ['a known fault', FAULT, 'cp-1', ''],
  ['the same fault on another node', FAULT, 'cp-2', FAULT],
  ['a hint with a new sentence', `Waiting will not help. ${CURE}`, undefined, 'Waiting will not help.'],
  ['a known fault after a lead', `It last waited for: ${FAULT}`, 'cp-1', ''],
  [
    'a known fault as a reason',
    `cp-1 is not Ready (its API is down: ${FAULT}`,
    'cp-1',
    'cp-1 is not Ready (its API is down).',
  ],
  ['a known warning with a new hint', `warning: ${FAULT} [other]; hint: Wait.`, 'cp-1', 'hint: Wait.'],
  [
    'a known reason before a new hint',
    `warning: cp-1 is down: ${FAULT}; hint: Wait.`,
    'cp-1',
    'warning: cp-1 is down; hint: Wait.',
  ],
  ['a short sentence', 'Run `ichor apply`.', 'cp-1', 'Run `ichor apply`.'],
])('a screen keeps what is new of %s', (_, text, node, news) => {
  const said = new Said();
  said.add(`warning: ${FAULT} [bad-flag]; hint: ${CURE}`, 'cp-1');

  expect(said.news(text, node)).toBe(news);
});
