/** A setup file that skips the contract tests for which the gate has no time. */
import { beforeAll } from 'vitest';
import { gateSampleSize } from './gate.ts';
import { keepTests } from './keep-tests.ts';

// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of fixtures from this pattern.
beforeAll(({}, file) => {
  const size = gateSampleSize(file.name);
  if (size !== 'all') keepTests(file, size);
});
