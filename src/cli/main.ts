/** The entry point. Prints help and the version directly; otherwise loads and runs the command. */
import { hasColour } from './context.ts';
import { readFrontPage } from './front-page.ts';

async function main(): Promise<void> {
  const [first, ...rest] = process.argv.slice(2);
  // Treat `ichor help plan` as `ichor plan --help`.
  const words = first === undefined ? [] : first === 'help' ? [...rest, '--help'] : [first, ...rest];
  const page = await readFrontPage(words, () => hasColour(process, process.stdout));
  if (page === undefined) {
    const { loadProgram } = await import('./program.ts');
    return loadProgram(new URL('.', import.meta.url), words).runCommand(words);
  }

  // `ichor | head` closes the pipe. That is not an error: the reader just stopped reading.
  process.stdout.on('error', (reason: NodeJS.ErrnoException) => process.exit(reason.code === 'EPIPE' ? 0 : 1));
  process.stdout.write(page);
}

void main();
