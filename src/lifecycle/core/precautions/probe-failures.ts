/** Records in the cluster what a run's pod tests have seen fail. A record that cannot be written must not hide the failure itself. */
import type { ProbeFault } from '../../../health/pod-probe/comparison.ts';
import {
  isSameTest,
  readFailedTests,
  recordFailedTests,
  recordOtherFaults,
  type FailedTest,
} from '../../../health/pod-probe/failure-record.ts';
import { probeSetting } from '../step/probe-setting.ts';
import type { ProbeMemory, StepContext } from '../step/step-context.ts';
import type { Loss } from './lost-results.ts';

/** Call this with each try, since the run may be killed before its grace period ends. It withdraws what the last try recorded and this one lacks. */
export async function recordLosses(losses: readonly Loss[], context: StepContext, memory: ProbeMemory): Promise<void> {
  const { failing: previous = [], earlierFailures = [], edits } = memory;
  const failing = losses.flatMap((loss) => (loss.kind === 'test' ? { ...loss.fault, edits } : []));
  if (failing.length + previous.length === 0) return;

  memory.failing = failing;
  const isAmong = (tests: readonly FailedTest[], test: FailedTest): boolean =>
    tests.some((other) => isSameTest(other, test));

  await updateRecord(context, (recorded) => [
    ...failing.map((test) => ({ ...test, suspects: recorded.find((other) => isSameTest(other, test))?.suspects })),
    ...recorded.filter(
      (test) => !isAmong(failing, test) && (!isAmong(previous, test) || isAmong(earlierFailures, test)),
    ),
  ]);
}

/** Keeps `status` from calling the cluster healthy. */
export async function recordOlderFaults(faults: readonly ProbeFault[], context: StepContext): Promise<void> {
  const { signal } = context;
  const server = probeSetting(context)?.server;

  if (server !== undefined) await recordOtherFaults(server, faults, signal).catch(() => signal.throwIfAborted());
}

async function updateRecord(
  context: StepContext,
  update: (recorded: readonly FailedTest[]) => readonly FailedTest[],
): Promise<void> {
  const { signal } = context;
  const server = probeSetting(context)?.server;
  if (server === undefined) return;

  await readFailedTests(server, signal)
    .then((recorded) => recordFailedTests(server, update(recorded), signal))
    .catch(() => signal.throwIfAborted());
}
