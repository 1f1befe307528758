// Vitest's runner in CI. From the time in ICHOR_UNTIL on, it starts no test that `runsWhileTimeLasts`, and writes its file down for the summary.
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { test, TestRunner } from 'vitest';

// Vitest loads its runner before the setup files, and an older Node.js reads TypeScript only through the hooks.
await import('./register-typescript.js');
const { runsWhileTimeLasts } = await import('../test/support/selection.ts');

export default class TimeLimit extends TestRunner {
  /** A late file is not even loaded: that alone would take minutes for all of them. */
  importFile(path, source) {
    if (source === 'setup' || !this.#leavesOut(path, 'not started')) return super.importFile(path, source);
    return test.skip("was not started within CI's time");
  }

  onBeforeRunSuite(suite) {
    this.#skipIfLate(suite);
    return super.onBeforeRunSuite(suite);
  }

  onBeforeRunTask(task) {
    this.#skipIfLate(task);
    return super.onBeforeRunTask(task);
  }

  #skipIfLate(task) {
    if (task.mode === 'run' && this.#leavesOut(task.file.filepath, 'not finished')) skip(task);
  }

  #leavesOut(path, how) {
    if (Date.now() < Number(process.env.ICHOR_UNTIL) || !runsWhileTimeLasts(path)) return false;
    appendFileSync(process.env.ICHOR_LATE, `${how}\t${relative(this.config.root, path)}\n`);
    return true;
  }
}

function skip(task) {
  task.mode = 'skip';
  task.result = { state: 'skip' };
  if (task.type === 'suite') task.tasks.forEach(skip);
}
