/** A setup file that skips the tests which `SAMPLE` does not choose, and gives properties fewer cases. */
import * as fc from 'fast-check';
import { beforeAll, type RunnerTask } from 'vitest';
import { SAMPLE } from './sample.ts';

fc.configureGlobal({ ...fc.readConfigureGlobal(), numRuns: 20 });

// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of fixtures from this pattern.
beforeAll(({}, file) => {
  const wanted = SAMPLE[file.name];
  if (wanted === undefined) return;

  const tests = file.tasks.flatMap(testsIn);
  const chosen = new Set(
    Array.from({ length: wanted }, (_, index) => tests[Math.floor(((index + 0.5) * tests.length) / wanted)]),
  );
  for (const test of tests) if (!chosen.has(test)) test.mode = 'skip';
});

function testsIn(task: RunnerTask): readonly RunnerTask[] {
  return task.type === 'suite' ? task.tasks.flatMap(testsIn) : [task];
}
