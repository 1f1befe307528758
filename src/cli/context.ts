/** A command's access to the process: streams, environment, randomness and the Ctrl-C signal. Tests supply their own context to capture output. */
import type { CommandContext, StricliProcess } from '@stricli/core';
import type { Environment } from '../app/environment/environment.ts';
import type { Host } from '../app/environment/host.ts';
import type { Finding } from '../spec/finding.ts';
import type { Prompts } from './onboarding/prompts.ts';

export interface OutputStream {
  write(text: string): void;
  readonly isTTY?: boolean;
  /** 0 if the terminal does not know its size. */
  readonly columns?: number;
  readonly rows?: number;
}

/** The warnings of a valid cluster file. Those that are not printed at once are left to the plan, which prints or counts them. */
export interface FileWarnings {
  /** True for a warning that the command prints. It only counts the others. */
  readonly isPrinted: (warning: Finding) => boolean;
  /** Warnings are printed with the plan's notes, and not at once. */
  readonly followPlan: boolean;
  readonly found: Finding[];
  /** Those that are still to be printed. */
  readonly waiting: Finding[];
  /** Warnings that are no findings and are still to be printed, such as one about an unencrypted bundle. */
  readonly others: string[];
}

export interface IchorContext extends CommandContext, Host {
  readonly process: StricliProcess & { readonly stdout: OutputStream; readonly stderr: OutputStream };
  /** Overrides the environment (network and clock). If absent, `--world` selects the real or the simulated one. */
  readonly environment?: Environment;
  /** Answers the questions of `init`, `add` and a run in place of the terminal. */
  readonly prompts?: Prompts;
  /** Set by commands that show a plan. */
  readonly fileWarnings?: FileWarnings;
  /** The command line after `ichor`. */
  readonly words?: readonly string[];
  /** The value of `--world`, which suggested commands repeat. */
  readonly world?: string;
  /** Reads everything from standard input. */
  readStdin(maxBytes?: number): Promise<string>;
  /**
   * Runs a program on this terminal, and resolves with its exit code. The program handles Ctrl-C itself. `env` extends this process's
   * environment.
   */
  runProgram(program: string, args: readonly string[], env: Readonly<Record<string, string>>): Promise<number>;
}

/** Whether colours may be written to the stream (https://no-color.org, and FORCE_COLOR for tests and pagers). */
export function hasColour({ env }: Pick<IchorContext, 'env'>, stream: OutputStream): boolean {
  if (env['NO_COLOR']) return false;
  if (env['FORCE_COLOR']) return env['FORCE_COLOR'] !== '0';
  return stream.isTTY === true && env['TERM'] !== 'dumb';
}
