/** The real sources of secrets: files, commands and the environment. Only this file and `sops-process.ts` start processes. */
import { IchorError } from '../base/errors.ts';
import { outputOf, runProgram } from '../base/program.ts';
import { findIdentities, type Identities } from './identities.ts';
import { readOptionalFile } from './private-file.ts';
import type { SecretResolverOptions } from './reference.ts';
import type { SopsProgram } from './sops/sops-keys.ts';

const MAX_OUTPUT_BYTES = 1024 * 1024;

export interface SystemSourcesOptions {
  /** The cluster file's folder, used for relative paths and as the working directory of commands. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal;
  /** Defaults to one minute, since a password manager may prompt the user. */
  readonly timeoutMs?: number;
  /** Set for files from Git. Their key names choose the plugins that `sops` starts, and the servers that get its tokens. */
  readonly confinement?: { readonly allowsExec: boolean };
}

/** Builds the options for `createSecretResolver`. Identities are looked up once, when the first encrypted file is read. */
export function createSystemSources(options: SystemSourcesOptions): SecretResolverOptions {
  let identities: Promise<Identities> | undefined;
  const exec = (command: readonly string[], extra: Readonly<Record<string, string>> = {}): Promise<string> =>
    execute(command, extra, options);

  return {
    folder: options.folder,
    env: options.env,
    readFile: readOptionalFile,
    exec,
    identities: () => {
      identities ??= findIdentities({
        env: options.env,
        platform: process.platform,
        readFile: readOptionalFile,
        exec,
      }).then((found) => (options.confinement?.allowsExec === false ? found : { ...found, sops: sopsOf(options) }));
      return identities;
    },
  };
}

/** Few files need the program, so its code is loaded at the first call. */
function sopsOf(options: SystemSourcesOptions): SopsProgram {
  const load = async (): Promise<SopsProgram> => (await import('./sops-process.ts')).installedSops(options);
  return {
    unwrap: async (keys) => (await load()).unwrap(keys),
    newKey: async (recipients, purpose) => (await load()).newKey(recipients, purpose),
  };
}

async function execute(
  command: readonly string[],
  extra: Readonly<Record<string, string>>,
  options: SystemSourcesOptions,
): Promise<string> {
  const [program, ...args] = command;
  if (program === undefined) throw new IchorError('invalid-input', 'the command is empty');

  const result = await runProgram(program, args, {
    cwd: options.folder,
    env: { ...options.env, ...extra },
    signal: options.signal,
    timeoutMs: options.timeoutMs ?? 60_000,
    maxOutputBytes: MAX_OUTPUT_BYTES,
  });

  return outputOf(result);
}
