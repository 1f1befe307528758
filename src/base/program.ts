/** Runs other programs. No other module starts a process. */
import type * as ChildProcesses from 'node:child_process';
import type { ChildProcess, StdioOptions } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { renderDuration } from './duration.ts';
import { IchorError } from './errors.ts';
import { DeadlineExceeded, timeoutSignal } from './system.ts';

export interface ProgramOptions {
  readonly cwd?: string;
  /** Defaults to the environment of this process. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
  /** The program's standard input. Empty by default. */
  readonly input?: string | Readable;
  /** Receives the standard output in place of the result, and is ended with the program. */
  readonly output?: Writable;
  /** Defaults to three pipes. */
  readonly stdio?: StdioOptions;
  /** Stops the program when it prints more than this to stdout or to stderr. */
  readonly maxOutputBytes?: number;
  /** Keeps only this many of the last characters of stdout and of stderr. */
  readonly tailLength?: number;
  /**
   * Ends the program for certain, and makes the call wait for that. By default the program gets SIGTERM and the call
   * returns at once, since a program may ignore that signal.
   */
  readonly stop?: (child: ChildProcess) => void;
  readonly onStart?: (child: ChildProcess) => void;
}

export type ProgramEnding =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'killed'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'timed-out'; readonly timeoutMs: number }
  | { readonly kind: 'too-much-output' }
  | { readonly kind: 'not-started'; readonly error: NodeJS.ErrnoException };

export interface ProgramResult {
  readonly ending: ProgramEnding;
  readonly stdout: string;
  readonly stderr: string;
}

/** Resolves with the program's output and how it ended, also if it failed or timed out. An abort rejects with the signal's reason. */
export async function runProgram(
  program: string,
  args: readonly string[],
  options: ProgramOptions = {},
): Promise<ProgramResult> {
  const { cwd, env, signal, timeoutMs, stdio } = options;
  using cleanup = new DisposableStack();
  cleanup.defer(() => options.output?.end());
  signal?.throwIfAborted();

  const child = childProcesses().spawn(program, args, { cwd, env, stdio });
  const ended = Promise.withResolvers<ProgramEnding | undefined>();
  let stoppedBecause: ProgramEnding | undefined;
  const stop = (why?: ProgramEnding): void => {
    stoppedBecause ??= why;
    if (options.stop !== undefined) return options.stop(child);

    // Ichor must be able to exit even if the program ignores the signal.
    child.unref();
    abandon(child, 'SIGTERM');
    ended.resolve(why);
  };

  child.on('error', (error) => ended.resolve({ kind: 'not-started', error }));
  child.on('close', (code, killedBy) => ended.resolve(endingOf(code, killedBy)));
  if (signal !== undefined) cleanup.use(onAbort(signal, () => stop()));
  if (timeoutMs !== undefined)
    cleanup.use(onAbort(timeoutSignal(timeoutMs), () => stop({ kind: 'timed-out', timeoutMs })));

  const printed = connectStreams(child, options, () => stop({ kind: 'too-much-output' }));
  options.onStart?.(child);

  const ending = await ended.promise;
  if (ending === undefined || signal?.aborted === true) throw signal?.reason;

  return { ending: stoppedBecause ?? ending, ...printed };
}

/** Like `runProgram`, but blocks. Only for programs that take milliseconds. */
export function runProgramSync(
  program: string,
  args: readonly string[],
  { env, timeoutMs, maxOutputBytes }: Pick<ProgramOptions, 'env' | 'maxOutputBytes'> & { readonly timeoutMs: number },
): ProgramResult {
  const options = { env, encoding: 'utf8', timeout: timeoutMs, maxBuffer: maxOutputBytes } as const;
  const result = childProcesses().spawnSync(program, args, options);
  const printed = { stdout: result.stdout ?? '', stderr: result.stderr ?? '' };
  const error: NodeJS.ErrnoException | undefined = result.error;

  if (error === undefined) return { ending: endingOf(result.status, result.signal), ...printed };
  if (error.code === 'ETIMEDOUT') return { ending: { kind: 'timed-out', timeoutMs }, ...printed };
  if (error.code === 'ENOBUFS') return { ending: { kind: 'too-much-output' }, ...printed };

  return { ending: { kind: 'not-started', error }, ...printed };
}

/** Undefined if the program did not exit by itself. */
export function exitCodeOf({ ending }: ProgramResult): number | undefined {
  return ending.kind === 'exited' ? ending.code : undefined;
}

/** True if the program does not exist. */
export function isMissing({ ending }: ProgramResult): boolean {
  return ending.kind === 'not-started' && ending.error.code === 'ENOENT';
}

/** Says why a program failed, such as `exit code 2` or `it timed out after 30 s`. It never quotes the program's output. */
export function endingText(ending: ProgramEnding): string {
  switch (ending.kind) {
    case 'exited':
      return `exit code ${ending.code}`;
    case 'killed':
      return `it was killed by ${ending.signal}`;
    case 'timed-out':
      return `it timed out after ${renderDuration(ending.timeoutMs)}`;
    case 'too-much-output':
      return 'it printed too much';
    case 'not-started':
      return ending.error.message;
  }
}

/** Returns the standard output of a program that succeeded. Otherwise throws, with a `DeadlineExceeded` for a timeout. */
export function outputOf(result: ProgramResult): string {
  const { ending, stdout, stderr } = result;
  if (exitCodeOf(result) === 0) return stdout;
  if (ending.kind === 'timed-out') throw new DeadlineExceeded(endingText(ending));

  throw new ProgramFailure(stderr.trim() || endingText(ending), ending);
}

class ProgramFailure extends Error {
  readonly ending: ProgramEnding;

  constructor(message: string, ending: ProgramEnding) {
    super(message);
    this.ending = ending;
  }
}

/** Says why a program that prints a secret has failed, without quoting its output. An interruption is thrown again. */
export function secretCommandFailure(reason: unknown): string {
  if (reason instanceof IchorError && reason.code === 'interrupted') throw reason;
  if (reason instanceof DeadlineExceeded) return `the command failed: ${reason.message}`;

  return reason instanceof ProgramFailure ? `the command failed: ${endingText(reason.ending)}` : 'the command failed';
}

/** Signals the program, and closes its pipes, which its own child processes may keep open. */
export function abandon(child: ChildProcess, signal: NodeJS.Signals): void {
  child.kill(signal);
  for (const stream of child.stdio) stream?.destroy();
}

/** Few commands start a program, and every command would pay for loading the module. */
function childProcesses(): typeof ChildProcesses {
  return process.getBuiltinModule('node:child_process');
}

function onAbort(signal: AbortSignal, listener: () => void): Disposable {
  signal.addEventListener('abort', listener, { once: true });
  return { [Symbol.dispose]: () => signal.removeEventListener('abort', listener) };
}

function endingOf(code: number | null, signal: NodeJS.Signals | null): ProgramEnding {
  return signal === null ? { kind: 'exited', code: code ?? 0 } : { kind: 'killed', signal };
}

/** Sends the input, and returns an object whose texts grow with the output. */
function connectStreams(
  child: ChildProcess,
  { input = '', output, maxOutputBytes = Infinity, tailLength = Infinity }: ProgramOptions,
  onTooMuch: () => void,
): Pick<ProgramResult, 'stdout' | 'stderr'> {
  // If the program exits without reading its input, its exit code and stderr have the reason.
  child.stdin?.on('error', () => undefined);
  if (typeof input === 'string') child.stdin?.end(input);
  else if (child.stdin) input.pipe(child.stdin);

  if (output !== undefined) child.stdout?.pipe(output, { end: false });

  const printed = { stdout: '', stderr: '' };
  for (const name of output === undefined ? (['stdout', 'stderr'] as const) : (['stderr'] as const)) {
    let bytes = 0;
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      bytes += Buffer.byteLength(text);
      printed[name] += text;
      if (printed[name].length > tailLength) printed[name] = printed[name].slice(-tailLength);
      if (bytes > maxOutputBytes) onTooMuch();
    });
  }

  return printed;
}
