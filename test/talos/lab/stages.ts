/** The stages of a long scenario. Each can be repeated after a failure, so `--attach` runs only those that have not passed. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { TestRunner } from 'vitest';
import type { Lab } from './lab.ts';

/** A stage with a failed `expect.soft` has not passed, but the next one still runs. `logState` must not reject. */
export async function runStages<Context>(
  lab: Lab,
  stages: Readonly<Record<string, (lab: Lab, context: Context) => Promise<void>>>,
  context: Context,
  logState: (lab: Lab) => Promise<void>,
): Promise<void> {
  for (const [name, stage] of Object.entries(stages)) {
    const hasPassed = existsSync(join(lab.folder, 'passed', name));
    lab.log(`stage ${name}${hasPassed ? ' has passed in an earlier run' : ''}`);
    if (hasPassed) continue;

    const earlier = softFailures().length;
    await stage(lab, context).catch(async (reason: unknown) => {
      lab.log(`stage ${name} failed: ${String(reason)}`);
      await logState(lab);
      throw reason;
    });
    const failures = softFailures().slice(earlier);
    for (const { message } of failures) lab.log(`stage ${name} failed, and the run goes on: ${message}`);
    if (failures.length === 0) lab.writeFile(`passed/${name}`, '');
  }
}

function softFailures(): readonly { readonly message: string }[] {
  return TestRunner.getCurrentTest()?.result?.errors ?? [];
}
