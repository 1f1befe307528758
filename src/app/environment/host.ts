/** What the work on a cluster may use of the program that it runs in: the command line, a server, or a user of the library. */
import type { Random } from '../../base/system.ts';

export interface Host {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Relative paths start here. */
  readonly cwd: string;
  readonly homeDir: string;
  readonly random: Random;
  /** When it is aborted, work stops at the next safe point and says how to go on. */
  readonly signal: AbortSignal;
  /** Gets warnings and news for a person. */
  say(text: string): void;
  /** Present where `cwd` is a checkout of Git, whose files are not the operator's own. `confinement.ts` has the rules. */
  readonly confinement?: Confinement;
}

export interface Confinement {
  /** `--allow-exec` */
  readonly allowsExec: boolean;
  /** `--allow-path`: absolute folders outside the checkout that its files may name. */
  readonly paths: readonly string[];
}
