/**
 * What a command may use of the process: streams, environment, time, randomness and the signal of Ctrl-C. Tests pass their own and
 * read back what was written.
 */
import type { CommandContext, StricliProcess } from '@stricli/core';
import type { Surroundings } from '../app/environment/surroundings.ts';
import type { Host } from '../app/environment/host.ts';
import type { Finding } from '../spec/finding.ts';

export interface OutputStream {
  write(text: string): void;
  readonly isTTY?: boolean;
  /** 0 where the terminal does not know its size. */
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
}

export interface IchorContext extends CommandContext, Host {
  readonly process: StricliProcess & { readonly stdout: OutputStream; readonly stderr: OutputStream };
  /** Absent: `--world` chooses between the real ones and those of a world file. */
  readonly surroundings?: Surroundings;
  /** Where it is set, warnings of a cluster file without errors are collected here instead of printed. */
  readonly heldWarnings?: Finding[];
  /** The command line after `ichor`. */
  readonly words?: readonly string[];
  /** Reads everything from standard input. */
  readStdin(maxBytes?: number): Promise<string>;
  /**
   * Gives the terminal to another program until it ends, and resolves with its exit code. Ctrl-C is the program's own business meanwhile. The
   * environment is added to that of this process.
   */
  runProgram(program: string, args: readonly string[], env: Readonly<Record<string, string>>): Promise<number>;
}

/** Whether colours may be written to the stream (https://no-color.org, and FORCE_COLOR for tests and pagers). */
export function hasColour({ env }: Pick<IchorContext, 'env'>, stream: OutputStream): boolean {
  if (env['NO_COLOR']) return false;
  if (env['FORCE_COLOR']) return env['FORCE_COLOR'] !== '0';
  return stream.isTTY === true && env['TERM'] !== 'dumb';
}
