/** Runs one command in the real process. */
import { runWords } from './application.ts';
import { createProcessContext } from './process-context.ts';

export async function runCommand(words: readonly string[]): Promise<void> {
  const context = createProcessContext();
  await runWords(words, context);
  // stricli reports its own failures below zero (wrong flag, unknown command): all of them are wrong input.
  if (typeof process.exitCode === 'number' && process.exitCode < 0) process.exitCode = 1;
}
