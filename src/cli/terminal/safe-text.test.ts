import { expect, test } from 'vitest';
import { safeJson, safeText } from './safe-text.ts';

const ESCAPE = '\u001B';

test.each([
  [`S6Z1${ESCAPE}[2J${ESCAPE}]0;owned\u0007`, 'S6Z1\\x1b[2J\\x1b]0;owned\\x07'],
  ['a\u009B31mb', 'a\\x9b31mb'],
  ['good\rbad', 'good\\x0dbad'],
  ['abc\u202Egnp.exe', 'abc\\u202egnp.exe'],
  ['a\r\n\tGröße 日本\n', 'a\r\n\tGröße 日本\n'],
])('%j reaches the terminal only as plain text', (text, shown) => {
  expect(safeText(text, true)).toBe(shown);
  expect(safeText(text, false)).toBe(shown);
});

test('colour codes pass if colour is enabled, but the code that hides text never does', () => {
  const coloured = `${ESCAPE}[31mred${ESCAPE}[39m`;

  expect(safeText(coloured, true)).toBe(coloured);
  expect(safeText(coloured, false)).toBe('\\x1b[31mred\\x1b[39m');
  expect(safeText(`${ESCAPE}[8mhidden`, true)).toBe('\\x1b[8mhidden');
  expect(JSON.parse(safeJson(JSON.stringify('a\u009Bb')))).toBe('a\u009Bb');
});
