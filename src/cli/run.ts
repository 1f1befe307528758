/** Runs one command in the real process. */
import { REHEARSAL_SCRATCH, removeAbandonedFolders } from '../store/scratch-folder.ts';
import { runCommandLine } from './application.ts';
import { createProcessContext } from './process-context.ts';

export async function runCommand(words: readonly string[]): Promise<void> {
  removeAbandonedFolders(REHEARSAL_SCRATCH);

  const context = createProcessContext();
  await runCommandLine(words, context);
  // stricli uses negative exit codes for usage errors, such as an unknown flag or command. Map them to 1.
  if (typeof process.exitCode === 'number' && process.exitCode < 0) process.exitCode = 1;
}
