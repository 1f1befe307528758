/** Vitest's runner in CI. From the time in ICHOR_UNTIL on, it starts no test that `runsWhileTimeLasts`, and writes its file down for the summary. */
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { type RunnerTask, type RunnerTestSuite, test, TestRunner } from 'vitest';
import { runsWhileTimeLasts } from './selection.ts';

export default class TimeLimit extends TestRunner {
  /** A late file is not even loaded: that alone would take minutes for all of them. */
  override importFile(path: string, source: 'collect' | 'setup'): unknown {
    if (source === 'setup' || !this.#leavesOut(path, 'not started')) return super.importFile(path, source);
    return test.skip("was not started within CI's time");
  }

  override onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    this.#skipIfLate(suite);
    return super.onBeforeRunSuite(suite);
  }

  override onBeforeRunTask(task: RunnerTask): Promise<void> {
    this.#skipIfLate(task);
    return super.onBeforeRunTask(task);
  }

  #skipIfLate(task: RunnerTask): void {
    if (task.mode === 'run' && this.#leavesOut(task.file.filepath, 'not finished')) skip(task);
  }

  #leavesOut(path: string, how: string): boolean {
    if (Date.now() < Number(process.env['ICHOR_UNTIL']) || !runsWhileTimeLasts(path)) return false;
    appendFileSync(process.env['ICHOR_LATE'] ?? '', `${how}\t${relative(this.config.root, path)}\n`);
    return true;
  }
}

function skip(task: RunnerTask): void {
  task.mode = 'skip';
  task.result = { state: 'skip' };
  if (task.type === 'suite') task.tasks.forEach(skip);
}
