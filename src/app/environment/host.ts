/** The environment that the calling program provides: the CLI, the server, or a user of the library. */
import type { Random } from '../../base/system.ts';

export interface Host {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Relative paths start here. */
  readonly cwd: string;
  readonly homeDir: string;
  readonly random: Random;
  /** On abort, work stops at the next safe point and reports how to resume. */
  readonly signal: AbortSignal;
  /** Receives warnings and progress messages for the user. */
  say(text: string): void;
  /** Set if `cwd` is a Git checkout whose files are not trusted. See `confinement.ts`. */
  readonly confinement?: Confinement;
}

export interface Confinement {
  /** `--allow-exec` */
  readonly allowsExec: boolean;
  /** `--allow-path`: absolute folders outside the checkout that its files may name. */
  readonly paths: readonly string[];
}
