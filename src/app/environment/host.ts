/** The environment that the calling program provides: the CLI, the server, or a user of the library. */
import type { Random } from '../../base/system.ts';
import type { Redactor } from '../../secrets/redact.ts';
import type { SecretResolver } from '../../secrets/reference.ts';

export interface Host {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The directory against which relative paths are resolved. */
  readonly cwd: string;
  readonly homeDir: string;
  readonly random: Random;
  /** On abort, work stops at the next safe point and reports how to resume. */
  readonly signal: AbortSignal;
  /** If set, `signal` only winds a run down, so that it still judges what it has sent. This one stops it at once. */
  readonly stopNow?: AbortSignal;
  /** Set for work that is repeated, so that no secret's command runs each time. */
  readonly keptSecrets?: SecretResolver;
  /** Receives warnings and progress messages for the user. */
  say(text: string): void;
  /** Takes the warnings in place of `say`, for a log with levels. */
  readonly onWarning?: (text: string) => void;
  /** Takes a warning about the user's files that can wait for the notes of a plan. Without it, `say` gets the warning. */
  readonly warn?: (text: string) => void;
  /** Learns every secret that is read. All output passes through it. */
  readonly redactor: Redactor;
  /** Collects the cluster files that are read, so that printed commands can name theirs. */
  readonly clusterFiles?: Set<string>;
  /** Set if `cwd` is a Git checkout whose files are not trusted. See `confinement.ts`. */
  readonly confinement?: Confinement;
  /** Set if `cwd` holds the files of a commit from Ichor's own bare clone. */
  readonly checkedOut?: { readonly commit: string; readonly gitFolder: string };
}

export interface Confinement {
  /** True if `--allow-exec` was passed, which lets cluster files from Git run commands. */
  readonly allowsExec: boolean;
  /** The `--allow-path` folders: absolute paths outside the Git checkout that cluster files may refer to. */
  readonly paths: readonly string[];
}

export function sayWarning(host: Pick<Host, 'say' | 'onWarning'>, text: string): void {
  if (host.onWarning === undefined) host.say(`warning: ${text}`);
  else host.onWarning(text);
}
