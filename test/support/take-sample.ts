/** A setup file that skips the tests which `SAMPLE` does not choose, and gives properties fewer cases. */
import * as fc from 'fast-check';
import { beforeAll } from 'vitest';
import { keepTests } from './keep-tests.ts';
import { SAMPLE } from './sample.ts';

fc.configureGlobal({ ...fc.readConfigureGlobal(), numRuns: 20 });

// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of fixtures from this pattern.
beforeAll(({}, file) => {
  const wanted = SAMPLE[file.name];
  if (wanted !== undefined) keepTests(file, wanted);
});
