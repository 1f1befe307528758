/** One command of the command line in this process: quicker than starting it, and without a build. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommandLine } from '../../src/cli/application.ts';
import type { IchorContext } from '../../src/cli/context.ts';
import { say } from '../../src/cli/output.ts';
import { createRedactor } from '../../src/secrets/redact.ts';
import { quickRandom } from './quick-random.ts';

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Home and working directory are the folder; standard input is empty. */
export async function runInProcess(
  args: readonly string[],
  folder: string,
  env: Readonly<Record<string, string>> = {},
  parts: Partial<IchorContext> = {},
): Promise<CommandResult> {
  const { context, written } = silentContext(folder, env);
  Object.assign(context, parts);
  await runCommandLine(args, context);
  const code = Number(context.process.exitCode ?? 0);
  // As src/cli/run.ts has it for failures of the parser.
  return { code: code < 0 ? 1 : code, ...written };
}

/** A home and working directory that nothing else knows, as `Sandbox` is for processes; removed by `remove`. */
export class CommandFolder {
  readonly #folder = mkdtempSync(join(tmpdir(), 'ichor-command-'));

  path(...parts: readonly string[]): string {
    return join(this.#folder, ...parts);
  }

  run(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
    return runInProcess(args, this.#folder, { HOME: this.#folder, ...env });
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** What a command may use of a process, for calls below the command line. */
export function silentContext(
  folder: string,
  env: Readonly<Record<string, string>> = {},
): { readonly context: IchorContext; readonly written: { stdout: string; stderr: string } } {
  const written = { stdout: '', stderr: '' };
  const streamTo = (name: keyof typeof written) => ({ write: (text: string) => void (written[name] += text) });
  const program = {
    stdout: streamTo('stdout'),
    stderr: streamTo('stderr'),
    env: {},
    exitCode: null as number | string | null,
  };
  const context: IchorContext = {
    process: program,
    env,
    cwd: folder,
    homeDir: folder,
    random: quickRandom,
    redactor: createRedactor(),
    signal: new AbortController().signal,
    say: (text) => say(context, text),
    readStdin: async () => '',
    runProgram: async () => 0,
  };

  return { context, written };
}

/** For tests of other things: an old Talos' bundle has no RSA key, which takes seconds to make. */
export const GENERATE_QUICKLY: readonly string[] = ['secrets', 'generate', '--plaintext', '--talos-version', 'v1.6.0'];
