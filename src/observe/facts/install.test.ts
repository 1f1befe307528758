import { expect, test } from 'vitest';
import { pullIn } from './install.ts';

test.each([
  [
    '2026/10/01 10:00:15 [talos] pulling image factory.talos.dev/metal-installer/37:v1.13.9: downloading 6 layers (45 MiB/120 MiB) (37.50%)...',
    'downloading 6 layers (45 MiB/120 MiB) (37.50%)',
  ],
  ['pulling image ghcr.io/siderolabs/installer:v1.13.9: extracting...', 'extracting'],
  ['task install (1/1): starting', undefined],
])("any pull progress is parsed from machined's log line: %s", (line, progress) => {
  expect(pullIn(line)).toBe(progress);
});
