/** Starts `git`, and the SSH programs that it needs. */
import {
  endingText,
  exitCodeOf,
  isMissing,
  runProgram,
  runProgramSync,
  type ProgramOptions,
  type ProgramResult,
} from './program.ts';
import { visibleText } from './visible-text.ts';

type Env = Readonly<Record<string, string | undefined>>;

const SYNC_LIMITS = { timeoutMs: 20_000, maxOutputBytes: 64 * 2 ** 20 };

/** Every start of Git. A repository's file monitor is a command that it would run, and callers read its English messages. */
function gitCommand(args: readonly string[], env: Env): readonly [readonly string[], Env] {
  return [['-c', 'core.fsmonitor=false', ...args], { ...env, LANGUAGE: 'en' }];
}

/** Resolves with Git's output, or rejects with its last error message. */
export async function runGit(args: readonly string[], options: GitOptions): Promise<string> {
  return gitToolOutput('git', await tryGit(args, options));
}

/** For callers that stream the output, or word a failure themselves. */
export function tryGit(args: readonly string[], options: GitOptions): Promise<ProgramResult> {
  const [words, env] = gitCommand(args, options.env);
  return runProgram('git', words, { ...options, env });
}

/** For questions to a local clone, which take milliseconds. */
export function runGitSync(args: readonly string[], given: Env): ProgramResult {
  const [words, env] = gitCommand(args, given);
  return runProgramSync('git', words, { env, ...SYNC_LIMITS });
}

interface GitOptions extends ProgramOptions {
  readonly env: Env;
  readonly signal: AbortSignal;
}

/** Returns the output of Git or of an SSH program. If the program failed, throws its last error message. */
export function gitToolOutput(program: string, result: ProgramResult): string {
  const { ending, stdout, stderr } = result;
  if (exitCodeOf(result) === 0) return stdout;
  if (isMissing(result)) throw new Error(`there is no \`${program}\` on the PATH`);

  const said = ending.kind === 'exited' ? extractGitError(stderr.slice(-1_000)) : '';
  throw new Error(said || endingText(ending));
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
