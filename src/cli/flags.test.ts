import { expect, test } from 'vitest';
import { parseAt } from './flags.ts';

test('--at accepts NODE=IP', () => {
  expect(parseAt('cp-1=192.168.1.50')).toEqual({ node: 'cp-1', host: '192.168.1.50' });
  expect(parseAt('cp-1=fd00::1')).toEqual({ node: 'cp-1', host: 'fd00::1' });
});

test.each(['cp-1', 'cp-1=', '=10.0.0.1', 'cp-1=10.0.0.1=2', 'cp-1=not_an:ip'])(
  '--at rejects %s and names the expected format',
  (text) => {
    expect(() => parseAt(text)).toThrow('expected NODE=IP');
  },
);
