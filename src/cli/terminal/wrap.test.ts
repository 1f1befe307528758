import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createColours } from './colours.ts';
import { textWidth } from './safe-text.ts';
import { wrapText } from './wrap.ts';

test('lines are unchanged if they fit, or if the width is unknown', () => {
  const text = 'short\n  and another\n';

  expect(wrapText(text, 80)).toBe(text);
  expect(wrapText('long '.repeat(40), undefined)).toBe('long '.repeat(40));
});

test('a long line wraps between words, and the continuation is indented by two more spaces', () => {
  expect(wrapText('  hint: put the disk before the stick in the firmware, or take it out', 40)).toBe(
    '  hint: put the disk before the stick in\n    the firmware, or take it out',
  );
});

test('a command in backticks is not broken, so that it can be copied', () => {
  expect(wrapText('The next step for this cluster is `ichor secrets encrypt secrets.yaml` here', 44)).toBe(
    'The next step for this cluster is\n  `ichor secrets encrypt secrets.yaml` here',
  );
});

test('the last column of a table wraps within that column', () => {
  expect(wrapText('1   cp-1   because the machine is in maintenance and waits', 40)).toBe(
    '1   cp-1   because the machine is in\n           maintenance and waits',
  );
});

test('wrapping loses no words, keeps lines of short words within the width, and does not count colour codes', async () => {
  const { red } = createColours(true);
  const words = fc.array(fc.stringMatching(/^[a-z]{1,12}$/), { minLength: 1, maxLength: 60 });
  await fc.assert(
    fc.property(words, fc.integer({ min: 40, max: 120 }), (list, columns) => {
      const wrapped = wrapText(list.map((word, index) => (index % 3 === 0 ? red(word) : word)).join(' '), columns);

      expect(wrapped.split(/\s+/)).toEqual(list.map((word, index) => (index % 3 === 0 ? red(word) : word)));
      for (const line of wrapped.split('\n')) expect(textWidth(line)).toBeLessThanOrEqual(columns);
    }),
  );
});
