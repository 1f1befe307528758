import { expect, test } from 'vitest';
import { binarySize, decimalSize } from './byte-size.ts';

test.each([
  [524_288, '525 kB', '0.5 MiB'],
  [2 ** 25, '33.6 MB', '32 MiB'],
  [2 ** 31, '2.1 GB', '2 GiB'],
  [2 ** 38, '275 GB', '256 GiB'],
])('%i bytes are formatted as %s or %s', (bytes, decimal, binary) => {
  expect([decimalSize(bytes), binarySize(bytes)]).toEqual([decimal, binary]);
});
