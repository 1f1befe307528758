import { expect, test } from 'vitest';
import { parseLatencies } from './latencies.ts';

test('a known latency is accepted', () => {
  expect(parseLatencies({ install: 5 })).toEqual({ install: 5 });
});

test.each(['instal', 'constructor', 'toString'])('the unknown latency %s is refused', (name) => {
  expect(() => parseLatencies({ [name]: 5 })).toThrow(`there is no latency named ${name}`);
});
