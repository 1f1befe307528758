/** What a test needs of the computer beyond Node.js, Git and a POSIX shell. Without it the test is skipped with a note, and in CI it fails. */
import { spawnSync } from 'node:child_process';
import { hasCommand } from '../../tools/run-command.ts';
import { noteSkip } from './real.ts';

/** Returns whether the test can run. `why` names what is missing, and the cure. */
export function needs(isThere: boolean, why: string): boolean {
  if (isThere) return true;
  if (process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1') throw new Error(`the test ${why}`);
  noteSkip(why);
  return false;
}

export function hasPrograms(...names: readonly string[]): boolean {
  const missing = names.filter((name) => !hasCommand(name));
  return needs(missing.length === 0, `needs ${missing.join(', ')} on the PATH`);
}

/** BSD's `script` takes other arguments. */
export function canMakeTerminal(): boolean {
  return needs(spawnSync('script', ['--version']).status === 0, "needs util-linux' script, for a terminal");
}
