/**
 * Reads the GitOps repository's text files from a local checkout or a temporary `git` fetch. Secrets never reach the disk or command
 * arguments: a password goes to a credential helper through the environment, and an SSH key to a temporary ssh-agent.
 */
import { lstatSync, readdirSync } from 'node:fs';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { IchorError, messageOf } from '../../base/errors.ts';
import { gitToolOutput, runGit } from '../../base/git.ts';
import { runProgram } from '../../base/program.ts';
import { timeoutSignal, wallClock } from '../../base/system.ts';
import { CodePageError, codePageText, decodeText, readFileBytes } from '../../base/text-file.ts';
import { readOnDemand } from './deferred-files.ts';
import { pathIn, type GitFiles, type UndecodedFile } from './held-chart.ts';
import { retryDownload } from '../../base/network-policy.ts';

export interface GitFetchOptions {
  readonly repo: string;
  /** Branch, tag or commit. */
  readonly revision: string;
  readonly username?: string;
  readonly password?: string;
  readonly sshKey?: string;
  /** Lines of known_hosts. */
  readonly knownHosts?: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Leaves out the user's own keys, logins and settings of Git and SSH, which a cluster does not have. */
  readonly isIsolated?: boolean;
  /** Gets the commit that `revision` has turned out to be. */
  readonly onCommit?: (commit: string) => void;
}

const FETCH_TIMEOUT_MS = 60_000;

interface CheckoutOptions {
  /** These files and folders are not opened. */
  readonly ignored?: ReadonlySet<string>;
  /** The folder may be gone when a large file is needed, so all are read at once. */
  readonly isTemporary?: boolean;
}

/** Reads the work tree, including uncommitted changes. */
export async function readCheckout(
  folder: string,
  { ignored = new Set(), isTemporary = false }: CheckoutOptions = {},
): Promise<GitFiles> {
  const paths: string[] = [];
  const list = (parent: string): void => {
    const entries = readdirSync(join(folder, parent), { withFileTypes: true });
    // A submodule that was not cloned is an empty folder.
    if (entries.length === 0) paths.push(parent);

    for (const entry of entries) {
      const path = pathIn(parent, entry.name);
      if (ignored.has(path) || entry.name === '.git' || entry.name === 'node_modules') continue;

      try {
        if (entry.isDirectory()) list(path);
        else paths.push(path);
      } catch {
        // A build that needs the folder asks for this file first, and then learns why it cannot be read.
        paths.push(pathIn(path, 'kustomization.yaml'));
      }
    }
  };

  try {
    list('');
  } catch (reason) {
    throw new IchorError('not-found', `the checkout ${folder} cannot be read: ${messageOf(reason)}`, {
      hint: 'The path is relative to the cluster file.',
    });
  }

  const texts = paths.filter((path) => /\.(?:ya?ml|json)$|(?:^|\/)(?:Chart\.lock|Kustomization)$/.test(path));
  const read = (some: readonly string[]): GitFiles => readGitFiles(folder, some);
  return Object.assign(isTemporary ? read(texts) : readOnDemand(folder, texts, read), { paths });
}

/** Reads files below `folder`. One that cannot be read fails nothing yet: it is kept with its reason, for whatever turns out to need it. */
export function readGitFiles(folder: string, paths: readonly string[]): GitFiles {
  const files = new Map<string, string>();
  const unreadable = new Map<string, UndecodedFile>();

  for (const file of paths) {
    let bytes: Uint8Array | undefined;
    try {
      const entry = lstatSync(join(folder, file), { throwIfNoEntry: false });
      // A link may point outside the repository.
      if (entry?.isSymbolicLink() === true)
        throw new IchorError('invalid-input', 'it is a symbolic link, which Ichor does not follow', {
          hint: 'Replace the link by the file.',
        });

      if (entry?.isFile() !== true) continue;

      bytes = readFileBytes(join(folder, file), 'it');
      files.set(file, decodeText(bytes, 'it'));
    } catch (reason) {
      const hint = (reason instanceof IchorError ? reason.hint : undefined) ?? 'Check its permissions.';
      const problem =
        reason instanceof CodePageError
          ? { file, why: codePageText('it', 'this line'), hint, line: reason.line }
          : { file, why: messageOf(reason), hint };
      const sketch = bytes && Buffer.from(bytes).toString('latin1').replaceAll('\0', '');
      unreadable.set(file, { problem, ...(sketch !== undefined && { sketch }) });
    }
  }

  return unreadable.size === 0 ? files : Object.assign(files, { unreadable });
}

export async function fetchRepository(options: GitFetchOptions, signal: AbortSignal): Promise<GitFiles> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'ichor-git-'));
  using agents = new DisposableStack();
  const folder = scratch.path;
  const limit = timeoutSignal(FETCH_TIMEOUT_MS, signal);

  try {
    const env = {
      ...(options.isIsolated === true ? isolated(options.env, folder) : options.env),
      GIT_TERMINAL_PROMPT: '0',
      ...passwordHelper(options),
      ...(await sshSettings(options, { folder, agents, signal })),
    };
    const tree = join(folder, 'tree');
    const git = (...args: readonly string[]): Promise<string> => runGit(args, { env, signal: limit });
    await git('init', '--quiet', tree);
    const fetch = ['fetch', '--quiet', '--depth', '1', '--no-tags', '--', options.repo, options.revision];
    await retryDownload(() => git('-C', tree, ...fetch), { clock: wallClock, signal: limit });
    await git('-C', tree, '-c', 'core.symlinks=false', 'checkout', '--quiet', '--detach', 'FETCH_HEAD');
    options.onCommit?.((await git('-C', tree, 'rev-parse', 'HEAD')).trim());

    return await readCheckout(tree, { isTemporary: true });
  } catch (reason) {
    signal.throwIfAborted();
    const why = limit.aborted ? 'it timed out after a minute' : messageOf(reason);
    const what = `git could not fetch ${options.repo} (${options.revision}): ${why}`;
    throw new IchorError('unreachable', withoutPassword(what), {
      hint: 'With `checkout: DIRECTORY` Ichor reads a clone on this computer instead.',
    });
  }
}

/** `home` has no settings. Proxies and trusted certificates in the environment stay. */
function isolated(env: GitFetchOptions['env'], home: string): GitFetchOptions['env'] {
  const personal = /^(?:GIT_(?!SSL_|EXEC_PATH)|SSH_|XDG_CONFIG_HOME|NETRC)/;
  const kept = Object.entries(env).filter(([name]) => !personal.test(name));
  return { ...Object.fromEntries(kept), HOME: home, GIT_CONFIG_NOSYSTEM: '1' };
}

/** Strips credentials from URLs such as `https://home:TOKEN@git.example/ops`. */
function withoutPassword(text: string): string {
  return text.replaceAll(/(?<=https?:\/\/)[^\s/@]+@/g, '');
}

/** A credential helper. Git calls it only when the server asks for a password, and never stores the answer. */
export function passwordHelper({
  username,
  password,
}: Pick<GitFetchOptions, 'username' | 'password'>): Readonly<Record<string, string>> {
  if (password === undefined) return {};

  const helper = '!f() { echo "username=$ICHOR_GIT_USER"; echo "password=$ICHOR_GIT_PASSWORD"; }; f';
  return {
    GIT_CONFIG_COUNT: '2',
    // An empty value disables the user's helpers, which would store the password.
    GIT_CONFIG_KEY_0: 'credential.helper',
    GIT_CONFIG_VALUE_0: '',
    GIT_CONFIG_KEY_1: 'credential.helper',
    GIT_CONFIG_VALUE_1: helper,
    ICHOR_GIT_USER: username ?? 'git',
    ICHOR_GIT_PASSWORD: password,
  };
}

interface SshContext {
  readonly folder: string;
  /** Ends the ssh-agent. */
  readonly agents: DisposableStack;
  readonly signal: AbortSignal;
}

async function sshSettings(
  { sshKey, knownHosts, env, isIsolated }: GitFetchOptions,
  { folder, agents, signal }: SshContext,
): Promise<Readonly<Record<string, string>>> {
  const hosts = join(folder, 'known_hosts');
  if (knownHosts !== undefined) await writeFile(hosts, `${knownHosts.trimEnd()}\n`);
  const program = isIsolated === true ? 'ssh -F /dev/null -o IdentityFile=none' : env['GIT_SSH_COMMAND'];
  const ssh = [program ?? 'ssh', '-o BatchMode=yes'];
  if (knownHosts !== undefined) ssh.push(`-o "UserKnownHostsFile=${hosts}"`, '-o StrictHostKeyChecking=yes');
  const command = { GIT_SSH_COMMAND: ssh.join(' ') };
  if (sshKey === undefined) return command;

  const socket = join(folder, 'agent');
  await startAgent(socket, env, agents);

  const own = { SSH_AUTH_SOCK: socket };
  const input = `${sshKey.trimEnd()}\n`;
  gitToolOutput('ssh-add', await runProgram('ssh-add', ['-q', '-'], { env: { ...env, ...own }, signal, input }));

  return { ...command, ...own };
}

/** Resolves once an ssh-agent listens on the socket. The agent runs until `agents` is disposed. */
function startAgent(socket: string, env: GitFetchOptions['env'], agents: DisposableStack): Promise<void> {
  const { signal } = agents.adopt(new AbortController(), (controller) => controller.abort());

  return new Promise((resolve, reject) => {
    // ssh-agent prints its socket path once it is listening.
    const output = new PassThrough().once('data', () => resolve());
    runProgram('ssh-agent', ['-D', '-a', socket], { env, signal, output }).then(({ ending }) => {
      const why =
        ending.kind === 'not-started'
          ? 'there is no `ssh-agent` on the PATH, which `sshKey` needs'
          : 'ssh-agent exited right after it started';
      reject(new Error(why));
    }, reject);
  });
}
