/** Starts `git`, and the SSH programs that it needs. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams, type SpawnSyncReturns } from 'node:child_process';
import { visibleText } from './visible-text.ts';

type Env = Readonly<Record<string, string | undefined>>;

const SYNC_LIMITS = { timeout: 20_000, maxBuffer: 64 * 2 ** 20 };

/** Every start of Git. A repository's file monitor is a command that it would run, and callers read its English messages. */
function gitCommand(args: readonly string[], env: Env): readonly [string, readonly string[], Env] {
  return ['git', ['-c', 'core.fsmonitor=false', ...args], { ...env, LANGUAGE: 'en' }];
}

/** Resolves with Git's output, or rejects with its last error message. */
export function runGit(args: readonly string[], { env: given, signal }: ProcessOptions): Promise<string> {
  const [program, words, env] = gitCommand(args, given);
  return runProgram(program, words, { env, signal });
}

/** For questions to a local clone, which take milliseconds. */
export function runGitSync(args: readonly string[], given: Env): SpawnSyncReturns<string> {
  const [program, words, env] = gitCommand(args, given);
  return spawnSync(program, words, { env, encoding: 'utf8', ...SYNC_LIMITS });
}

/** For output that may not fit in memory. */
export function startGit(
  args: readonly string[],
  { env: given, signal }: ProcessOptions,
): ChildProcessWithoutNullStreams {
  const [program, words, env] = gitCommand(args, given);
  return spawn(program, words, { env, signal });
}

interface ProcessOptions {
  readonly env: Env;
  readonly signal: AbortSignal;
  readonly input?: string;
}

/** Resolves with the program's output, or rejects with its last error message. */
export function runProgram(
  program: string,
  args: readonly string[],
  { env, signal, input = '' }: ProcessOptions,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { env, signal, stdio: ['pipe', 'pipe', 'pipe'] });
    let out = '';
    let stderrOutput = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
    child.stderr.on('data', (chunk: Buffer) => (stderrOutput = (stderrOutput + chunk.toString()).slice(-1_000)));

    // If the program exits without reading its input, stderr has the reason.
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    child.on('error', (reason) => {
      const isMissing = 'code' in reason && reason.code === 'ENOENT';
      if (isMissing) reject(new Error(`there is no \`${program}\` on the PATH`));
      else reject(signal.reason instanceof Error ? new Error('it timed out after a minute') : reason);
    });
    child.on('close', (code) => (code === 0 ? resolve(out) : reject(failureOf(stderrOutput, code))));
  });
}

/** Returns Git's last `fatal: …` line. Over SSH that line is always the same, so the preceding lines from ssh or the server are used. */
function extractGitError(text: string): string {
  // Servers frame their message with lines of `remote: ====`.
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => !/^(?:remote:)?[\s=]*$/.test(line));
  const general = lines.findIndex((line) => line.startsWith('fatal: Could not read from remote repository'));
  if (general > 0) return visibleText(lines.slice(0, general).slice(-2).join(' '));

  const last = lines.findLast((line) => /^(?:fatal|error):/.test(line)) ?? lines.at(-1) ?? '';
  // Only the server's own line tells whether a 403 is about the login.
  const said = last.endsWith('error: 403') ? lines.find((line) => line.startsWith('remote:')) : undefined;
  return visibleText(said === undefined ? last : `${last} (${said})`);
}

/** A program has failed without saying why. */
export class SilentFailure extends Error {}

function failureOf(stderr: string, code: number | null): Error {
  const said = extractGitError(stderr);

  return said ? new Error(said) : new SilentFailure(`exit code ${code}`);
}
