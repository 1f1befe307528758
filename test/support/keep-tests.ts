import type { RunnerTask } from 'vitest';

/** Skips all but `count` tests of the file, which are spread evenly over it. */
export function keepTests(file: { readonly tasks: readonly RunnerTask[] }, count: number): void {
  const tests = file.tasks.flatMap(testsIn);
  const chosen = new Set(
    Array.from({ length: count }, (_, index) => tests[Math.floor(((index + 0.5) * tests.length) / count)]),
  );

  for (const test of tests) if (!chosen.has(test)) test.mode = 'skip';
}

function testsIn(task: RunnerTask): readonly RunnerTask[] {
  return task.type === 'suite' ? task.tasks.flatMap(testsIn) : [task];
}
