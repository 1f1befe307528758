/** Builds the `IchorContext` from the real process: its streams, environment and signals. */
import { setMaxListeners } from 'node:events';
import type { ChildProcess } from 'node:child_process';
import { constants, homedir } from 'node:os';
import { stripVTControlCharacters } from 'node:util';
import { systemRandom } from '../base/system.ts';
import { IchorError } from '../base/errors.ts';
import { renderFailure } from './failure.ts';
import { readTextStream } from '../base/text-file.ts';
import type { IchorContext } from './context.ts';
import { say } from './output.ts';
import { createRedactor } from '../secrets/redact.ts';

export function createProcessContext(): IchorContext {
  const interrupt = new AbortController();
  // Disable Node's listener limit: every open call adds a listener, so hundreds are normal.
  setMaxListeners(0, interrupt.signal);
  let interrupts = 0;
  const children = new Set<ChildProcess>();
  const onSignal = (signal: NodeJS.Signals): void => {
    // The terminal sends Ctrl-C to child programs itself. Forward the other signals.
    if (children.size > 0) {
      if (signal !== 'SIGINT') for (const runningChild of children) runningChild.kill(signal);
      return;
    }

    interrupts += 1;
    // The second signal ends the program at once. No cleanup is needed: the next run continues from any state.
    if (interrupts > 1) process.exit(130);
    interrupt.abort(new IchorError('interrupted', 'stopped by the user'));
  };
  process.on('SIGINT', onSignal);
  process.on('SIGTERM', onSignal);

  // The terminal was closed.
  process.on('SIGHUP', onSignal);
  // `ichor … | head` closes the pipe, and nobody reads the rest. The run stops at its next safe point, and the exit code stays the same.
  const onClosedPipe = (reason: NodeJS.ErrnoException): void => {
    if (reason.code !== 'EPIPE' && reason.code !== 'ERR_STREAM_DESTROYED') {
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
    say(text) {
      say(this, text);
    },
    readStdin: (maxBytes) => readTextStream(process.stdin, 'standard input', maxBytes),
    runProgram: (program, args, env) => runProgram(program, args, env, children),
  };
}

function runProgram(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  children: Set<ChildProcess>,
): Promise<number> {
  // Few commands start a program, and every command would pay for loading the module.
  const { spawn } = process.getBuiltinModule('node:child_process');
  const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, ...env } });
  children.add(child);

  return new Promise<number>((resolve, reject) => {
    child.once('error', (cause: NodeJS.ErrnoException) =>
      reject(
        cause.code === 'ENOENT'
          ? new IchorError('not-found', `there is no ${program} on your PATH`, {
              hint: `Install ${program} first.`,
              cause,
            })
          : new IchorError('failed', `${program} could not be started: ${cause.message}`, { cause }),
      ),
    );
    // Like a shell, report death by signal as 128 plus the signal number.
    child.once('close', (code, signal) => resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])));
  }).finally(() => children.delete(child));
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
