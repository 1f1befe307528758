import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseDocuments } from './parse.ts';
import { flatMapValue, plainValue } from './plain.ts';

test('the fast path for flat maps gives the same result as the parser', async () => {
  const words = [
    'a',
    '/dev/sda',
    '0',
    '17',
    '0x1f',
    '1e3',
    'true',
    'null',
    'off',
    '2026-01-15',
    '_',
    '.',
    '-',
    ':',
    ',',
    ' ',
  ];
  const piece = fc.oneof({ weight: 9, arbitrary: fc.constantFrom(...words) }, fc.constantFrom(...'#"\'\\[&*|~\n\t\r'));
  const value = fc.array(piece, { maxLength: 4 }).map((pieces) => pieces.join(''));
  const line = fc.tuple(
    fc.constantFrom('size', 'dev_path', 'id', 'True', 'constructor', '  in'),
    value,
    fc.constantFrom('', '', '"', "'"),
    fc.constantFrom(' ', ' ', ' ', '\n    - ', '\n    - 1\n    - ', '\n  - '),
  );
  let quick = 0;

  await fc.assert(
    fc.property(fc.array(line, { minLength: 1, maxLength: 3 }), (lines) => {
      const text = lines
        .map(([key, written, quote, before]) => `${key}:${before}${quote}${written}${quote}\n`)
        .join('');
      const flat = flatMapValue(text);
      if (flat === undefined) return;

      quick += 1;
      expect([flat]).toEqual(parseDocuments(text, '1.14').map(plainValue));
    }),
    { numRuns: 5_000 },
  );

  expect(quick).toBeGreaterThan(500);
});
