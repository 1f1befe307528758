/** Builds the `IchorContext` from the real process: its streams, environment and signals. */
import type { ChildProcess } from 'node:child_process';
import { constants, homedir } from 'node:os';
import { stripVTControlCharacters } from 'node:util';
import { monotonic, systemRandom, wallClock } from '../base/system.ts';
import { IchorError } from '../base/errors.ts';
import { endingText, isMissing, runProgram } from '../base/program.ts';
import { renderFailure } from './failure.ts';
import { readTextStream } from '../base/text-file.ts';
import type { IchorContext } from './context.ts';
import { say } from './output.ts';
import { createRedactor } from '../secrets/redact.ts';

/** `npm run`, `sudo` and `timeout` pass a signal on that the program has also got itself. A second one counts only after this time. */
const REPEAT_MS = 1_000;
/** Enough to release the lock and say what is left. */
const LAST_WORDS_MS = 2_000;
/** The errors of an output that nobody reads any more: a closed pipe or terminal. */
const NO_READER = ['EPIPE', 'EIO', 'ERR_STREAM_DESTROYED'];

export function createProcessContext(): IchorContext {
  const interrupt = new AbortController();
  const stopNow = new AbortController();
  let interruptedAt: number | undefined;
  const children = new Set<ChildProcess>();
  const onSignal = (signal: NodeJS.Signals): void => {
    // The terminal sends Ctrl-C to child programs itself. Forward the other signals.
    if (children.size > 0) {
      if (signal !== 'SIGINT') for (const runningChild of children) runningChild.kill(signal);
      return;
    }

    const reason = new IchorError('interrupted', 'stopped by the user');
    interruptedAt ??= monotonic(wallClock);
    interrupt.abort(reason);
    if (signal === 'SIGHUP' || monotonic(wallClock) - interruptedAt < REPEAT_MS) return;

    // The next run continues from any state, so only the last words are waited for.
    stopNow.abort(reason);
    setTimeout(() => process.exit(130), LAST_WORDS_MS).unref();
  };
  process.on('SIGINT', onSignal);
  process.on('SIGTERM', onSignal);

  // The terminal was closed.
  process.on('SIGHUP', onSignal);
  // `ichor … | head` closes the pipe, and nobody reads the rest. The run stops at its next safe point, and the exit code stays the same.
  const onClosedPipe = (reason: NodeJS.ErrnoException): void => {
    if (!NO_READER.includes(reason.code ?? '')) {
      // The cause is usually a full disk. Fail, since the output is lost.
      process.stderr.write(`${renderFailure(reason)}\n`);
      process.exit(1);
    }
    interrupt.abort(new IchorError('interrupted', 'the output pipe was closed'));
  };

  return {
    process: {
      stdout: process.stdout.on('error', onClosedPipe),
      stderr: withoutEmptyLines(process.stderr.on('error', onClosedPipe)),
      env: process.env,
      get exitCode(): number | string | null {
        return process.exitCode ?? null;
      },
      set exitCode(code: number | string | null) {
        process.exitCode = code ?? undefined;
      },
    },
    env: process.env,
    cwd: process.cwd(),
    homeDir: process.env['HOME'] ?? homedir(),
    random: systemRandom,
    redactor: createRedactor(),
    signal: interrupt.signal,
    stopNow: stopNow.signal,
    say(text) {
      say(this, text);
    },
    readStdin: (maxBytes) => readTextStream(process.stdin, 'standard input', maxBytes),
    runProgram: (program, args, env) => runOnTerminal(program, args, env, children),
  };
}

/** Resolves with the exit code. The program is in `children` while it runs. */
async function runOnTerminal(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  children: Set<ChildProcess>,
): Promise<number> {
  const result = await runProgram(program, args, {
    stdio: 'inherit',
    env: { ...process.env, ...env },
    onStart: (child) => children.add(child.once('close', () => children.delete(child))),
  });
  if (isMissing(result))
    throw new IchorError('not-found', `there is no ${program} on your PATH`, { hint: `Install ${program} first.` });

  const { ending } = result;
  if (ending.kind === 'exited') return ending.code;

  // Like a shell, report death by signal as 128 plus the signal number.
  if (ending.kind === 'killed') return 128 + constants.signals[ending.signal];

  throw new IchorError('failed', `${program} could not be started: ${endingText(ending)}`);
}

/** Drops the empty line that stricli prints for an `Exit`. stricli prints a line for every error, but an `Exit` has nothing left to print. */
function withoutEmptyLines(stream: NodeJS.WriteStream): IchorContext['process']['stderr'] {
  return {
    write(text) {
      if ((text.includes('\u001B') ? stripVTControlCharacters(text) : text) !== '\n') stream.write(text);
    },
    getColorDepth: (env) => (stream.isTTY ? stream.getColorDepth(env) : 1),
    get isTTY() {
      return stream.isTTY === true;
    },
    get columns() {
      return stream.columns;
    },
    get rows() {
      return stream.rows;
    },
  };
}
