// A reporter for Vitest, for the summary of `npm test`: writes how long each test file took, loading its modules included, to the file that
// ICHOR_FILE_TIMES names, and what failed to ICHOR_FAILURES.
import { appendFileSync } from 'node:fs';
import type { Reporter, SerializedError, TestModule } from 'vitest/node';

const { ICHOR_FILE_TIMES: TIMES_FILE = '', ICHOR_FAILURES: FAILURES_FILE = '' } = process.env;

export default class FileTimes implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    const { collectDuration, duration, setupDuration } = module.diagnostic();
    const seconds = (collectDuration + setupDuration + duration) / 1000;
    appendFileSync(TIMES_FILE, `${seconds.toFixed(1)}\t${module.relativeModuleId}\n`);
    if (module.state() !== 'failed') return;

    const tests = [...module.children.allTests('failed')];
    for (const test of tests) noteFailure(`${module.relativeModuleId} > ${test.fullName}`, test.result().errors);

    // A hook that fails leaves its error on its suite.
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (tests.length === 0) noteFailure(module.relativeModuleId, errors);
  }

  onTestRunEnd(_: unknown, unhandled: readonly SerializedError[]): void {
    for (const error of unhandled) noteFailure(String(error['VITEST_TEST_PATH'] ?? 'outside the tests'), [error]);
  }
}

/** Keeps both ends of a long message, since a quoted log usually ends with the cause. */
function noteFailure(place: string, [error]: readonly SerializedError[] = []): void {
  const message = String(error?.message).replaceAll(/\s+/g, ' ');
  const excerpt = message.length > 1200 ? `${message.slice(0, 800)} … ${message.slice(-400)}` : message;
  appendFileSync(FAILURES_FILE, `${place}: ${excerpt}\n`);
}
