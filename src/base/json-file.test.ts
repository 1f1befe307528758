import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { IchorError } from './errors.ts';
import { parseJsonFile } from './json-file.ts';

function outcomeOf(read: () => unknown): unknown {
  try {
    return { value: read() };
  } catch (reason) {
    return reason;
  }
}

it.each([
  ['{\n  "a": [1,\n  ]\n}', 2, 10, 'unexpected trailing comma'],
  ['{\n  # why\n  "a": 1\n}', 2, 3, 'expected a value, key or bracket'],
  ['{ "a": 1\n  "b": 2 }', 2, 3, 'expected a comma'],
  ['{ "token": "hunter2\n}', 1, 12, 'not closed'],
  ['{ "a": 1', 1, 9, 'ends too early'],
  ['['.repeat(200_000), 1, 201, 'nested more than 200 levels deep'],
])('a syntax error gives the position and never quotes the text (%#)', (text, line, column, what) => {
  const error = outcomeOf(() => parseJsonFile(text, 'a.json', ''));

  expect(error).toMatchObject({ where: { line, column }, message: expect.stringContaining(what) });
  expect(String(error)).not.toContain('hunter2');
});

it('the parser accepts exactly the same texts as JSON.parse', async () => {
  const edit = fc.tuple(
    fc.json(),
    fc.nat(),
    fc.constantFrom('', '', ',', '"', '}', ']', '\\', '0', ':', ' ', '\n'),
    fc.nat(1),
  );

  await fc.assert(
    fc.property(edit, ([json, place, put, cut]) => {
      const at = place % (json.length + 1);
      const text = json.slice(0, at) + put + json.slice(at + cut);
      const native = outcomeOf(() => JSON.parse(text));
      const own = outcomeOf(() => parseJsonFile(text, 'a.json', ''));
      if (native instanceof Error) expect(own).toBeInstanceOf(IchorError);
      else expect(own).toEqual(native);
    }),
    { numRuns: 2000, seed: 1 },
  );
});
