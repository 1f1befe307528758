import { expect, test } from 'vitest';
import { codeFrame } from './frame.ts';

test('a long line is cropped around the position, and the caret still points to it', () => {
  const text = `${'x'.repeat(300)}HERE${'y'.repeat(300)}`;

  const [line = '', caret = ''] = (codeFrame(text, { file: 'a', line: 1, column: 301 }) ?? '').split('\n');

  expect(line.length).toBeLessThan(180);
  expect(line.indexOf('HERE')).toBe(caret.indexOf('^'));
});

test('control characters of a file do not reach the terminal', () => {
  expect(codeFrame('a\u001b[2Jb', { file: 'a', line: 1, column: 1 })).not.toContain('\u001b');
});
