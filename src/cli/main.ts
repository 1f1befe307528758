/** The entry point. Prints help and the version directly; otherwise loads and runs the command. */
import { isAtLeastMinor } from '../catalog/version.ts';
import { hasColour } from './context.ts';
import { readFrontPage } from './front-page.ts';
import { OLDEST_NODE } from './version.ts';

async function main(): Promise<void> {
  const [first, ...rest] = process.argv.slice(2);
  // Treat `ichor help plan` as `ichor plan --help`.
  const words = first === undefined ? [] : first === 'help' ? [...rest, '--help'] : [first, ...rest];
  const page = readFrontPage(words, () => hasColour(process, process.stdout));
  if (page === undefined) {
    if (!isAtLeastMinor(process.versions.node, OLDEST_NODE)) return refuseOldNode();

    const { loadProgram } = await import('./program.ts');
    return loadProgram(new URL('.', import.meta.url), words).runCommand(words);
  }

  // `ichor | head` closes the pipe. That is not an error: the reader just stopped reading.
  process.stdout.on('error', (reason: NodeJS.ErrnoException) => process.exit(reason.code === 'EPIPE' ? 0 : 1));
  process.stdout.write(page);
}

/** npm only warns of `engines`. An older Node.js would start a command, and could fail in the middle of a change. */
function refuseOldNode(): void {
  process.stderr.write(
    `error: Ichor needs Node.js ${OLDEST_NODE} or later, and ${process.execPath} is ${process.versions.node}\n` +
      '  hint: Update Node.js, or use the single executable, which needs none.\n',
  );
  process.exitCode = 1;
}

void main();
