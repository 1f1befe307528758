import { describe, expect, it } from 'vitest';
import { goRegExp } from './rules.ts';

describe('regular expressions in SOPS rules behave as in Go', () => {
  it.each([
    ['(?i)(pass|key)', 'PassWord', true],
    ['((?i)(pass|secret($|[^N])|^data$))', 'mySECRETs', true],
    ['((?i)(pass|secret($|[^N])|^data$))', 'secretName', false],
    ['((?i)a)b', 'AB', false],
    ['((?i)a)b', 'Ab', true],
    ['(?i:[a-c])d', 'Bd', true],
    ['(?i:[a-c])d', 'BD', false],
  ])('%s matches %s: %s', (pattern, text, isMatch) => {
    expect(goRegExp(pattern).test(text)).toBe(isMatch);
  });
});
