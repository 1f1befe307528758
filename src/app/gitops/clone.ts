/**
 * A bare clone of one branch, managed with the `git` binary. It is kept in the state folder, so the last commit is available after a restart
 * even if the server is down.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readlink, realpath, rm, writeFile } from 'node:fs/promises';
import { devNull } from 'node:os';
import { isAbsolute, join, relative, sep } from 'node:path';
import { passwordHelper } from '../../addons/git/repository.ts';
import { renderDuration } from '../../base/duration.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { timeoutSignal, wallClock } from '../../base/system.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { Host } from '../environment/host.ts';
import { retryDownload } from '../../base/network-policy.ts';
import { parseCredential } from '../../base/credential.ts';
import { runGit } from '../../base/git.ts';

export interface Remote {
  readonly url: string;
  /** Default: the server's default branch. */
  readonly branch?: string;
}

/** Timeouts for `ls-remote` and `fetch`. A fetch gets longer, because the first one downloads the whole history. */
const LS_REMOTE_TIMEOUT_MS = 60_000;
const FETCH_TIMEOUT_MS = 30 * 60_000;

/** Git settings that disable hooks and background jobs, overriding the user's Git config. */
const SETTINGS = [`core.hooksPath=${devNull}`, 'gc.auto=0', 'maintenance.auto=false'];
/** Overrides the repository's `.gitattributes`, which could name a filter program. Files are checked out exactly as committed. */
const ATTRIBUTES = '* -filter -ident -text -working-tree-encoding\n';

export class Clone {
  readonly #host: Host;
  readonly #remote: Remote;
  readonly #folder: string;

  /** Throws if the URL contains credentials. */
  constructor(host: Host, remote: Remote, folder: string) {
    if (/^(?:https?:\/\/[^/]*|\w+:\/\/[^/]*:[^/]*)@/i.test(remote.url))
      throw new IchorError(
        'invalid-input',
        'the --git URL contains credentials, which every user of this computer can see',
        {
          hint: 'Remove the credentials from the URL, and set ICHOR_GIT_USERNAME and ICHOR_GIT_PASSWORD.',
        },
      );
    [this.#host, this.#remote, this.#folder] = [host, remote, folder];
  }

  /** Returns the commit at the tip of the branch. Skips the fetch if that commit equals `known`. */
  async fetchTip(known: string | undefined): Promise<string> {
    const { url, branch } = this.#remote;
    const ref = branch === undefined ? 'HEAD' : `refs/heads/${branch}`;
    const listed = await this.#runRemote(['ls-remote', '--', url, ref], LS_REMOTE_TIMEOUT_MS);
    const [tip] =
      listed
        .split('\n')
        .map((line) => line.split('\t'))
        .find(([, name]) => name === ref) ?? [];
    if (tip === undefined)
      throw new IchorError(
        'not-found',
        `${url} has no ${branch === undefined ? 'default branch' : `branch ${branch}`}`,
        {
          hint: 'Push the branch, or choose another with --branch.',
        },
      );

    if (tip === known) return tip;

    await this.#create(tip);
    const fetch = ['fetch', '--quiet', '--no-tags', '--no-recurse-submodules', '--no-write-fetch-head', '--', url, ref];
    await this.#runRemote([`--git-dir=${this.#folder}`, ...fetch], FETCH_TIMEOUT_MS);
    return tip;
  }

  /** Returns the last commit recorded for the history `line` (see `Branch.line`), possibly by an earlier process. */
  async lastFollowedCommit(line: string): Promise<string | undefined> {
    if (!existsSync(this.#folder)) return undefined;
    return (await this.#git(['rev-parse', '--verify', '--quiet', `refs/heads/${line}`]).catch(() => undefined))?.trim();
  }

  async recordFollowedCommit(line: string, commit: string): Promise<void> {
    // Ignore failures: another local process may hold the ref's lock while writing the same commit.
    await this.#git(['update-ref', `refs/heads/${line}`, commit]).catch(() => undefined);
  }

  /** True if `earlier` is `commit` or its ancestor. False if either commit was never fetched. */
  includes(commit: string, earlier: string): Promise<boolean> {
    return this.#git(['merge-base', '--is-ancestor', '--end-of-options', earlier, commit]).then(
      () => true,
      () => false,
    );
  }

  /** Checks a commit out into a new folder. Removes dangling symlinks and those that point outside it, and returns their paths. */
  async checkOut(commit: string, tree: string): Promise<readonly string[]> {
    await mkdir(tree, { recursive: true, mode: 0o700 });
    const index = { GIT_INDEX_FILE: `${tree}.index` };

    try {
      await this.#git([`--work-tree=${tree}`, 'read-tree', '--reset', '-u', '--no-recurse-submodules', commit], index);
    } finally {
      await rm(index.GIT_INDEX_FILE, { force: true });
    }

    return removeEscapingSymlinks(await realpath(tree));
  }

  async #create(tip: string): Promise<void> {
    const attributes = join(this.#folder, 'info', 'attributes');
    if (existsSync(attributes)) return;

    await mkdir(join(this.#folder, 'info'), { recursive: true, mode: 0o700 });
    await this.#git([
      'init',
      '--quiet',
      '--bare',
      '--template=',
      `--object-format=${tip.length === 64 ? 'sha256' : 'sha1'}`,
    ]);
    await writeFile(attributes, ATTRIBUTES);
  }

  async #runRemote(args: readonly string[], timeoutMs: number): Promise<string> {
    const timeout = timeoutSignal(timeoutMs);
    const { env, signal } = this.#host;

    try {
      const ssh = env['GIT_SSH'] === undefined && {
        GIT_SSH_COMMAND: `${env['GIT_SSH_COMMAND'] ?? 'ssh'} -o BatchMode=yes`,
      };
      const limit = AbortSignal.any([signal, timeout]);
      const variables = { GIT_TERMINAL_PROMPT: '0', ...ssh, ...gitCredentialEnv(env) };
      return await retryDownload(() => this.#run(args, variables, limit), { clock: wallClock, signal: limit });
    } catch (reason) {
      signal.throwIfAborted();
      const why = timeout.aborted ? `it did not finish within ${renderDuration(timeoutMs)}` : messageOf(reason);
      throw new IchorError('unreachable', `git could not fetch ${this.#remote.url}: ${why}`, {
        hint: 'Check the URL and the credentials: ICHOR_GIT_USERNAME and ICHOR_GIT_PASSWORD, or GIT_SSH_COMMAND.',
      });
    }
  }

  #git(args: readonly string[], env: Host['env'] = {}): Promise<string> {
    return this.#run([`--git-dir=${this.#folder}`, ...args], env, this.#host.signal);
  }

  #run(args: readonly string[], more: Host['env'], signal: AbortSignal): Promise<string> {
    const { cwd, env } = this.#host;
    const settings = SETTINGS.flatMap((setting) => ['-c', setting]);
    return runGit(['-C', cwd, ...settings, ...args], { env: { ...env, ...more }, signal });
  }
}

/** Builds the environment that passes credentials to Git. Rereads the password file each time, because a mounted token may be renewed. */
function gitCredentialEnv(env: Host['env']): Host['env'] {
  const file = env['ICHOR_GIT_PASSWORD_FILE'];
  const text = file ? readTextFile(file).trim() : env['ICHOR_GIT_PASSWORD'];
  const password = text && parseCredential('password', text, file || 'ICHOR_GIT_PASSWORD');

  return passwordHelper({
    ...(env['ICHOR_GIT_USERNAME'] !== undefined && { username: env['ICHOR_GIT_USERNAME'] }),
    ...(password !== undefined && { password }),
  });
}

/** Checks every symlink before removing any, since one link may resolve through another. */
async function removeEscapingSymlinks(root: string): Promise<readonly string[]> {
  const outer: string[] = [];
  const walk = async (folder: string): Promise<void> => {
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) await walk(path);
      else if (entry.isSymbolicLink() && !(await leadsInside(root, path))) outer.push(path);
    }
  };
  await walk(root);
  for (const path of outer) await rm(path);

  return outer.map((path) => relative(root, path)).toSorted();
}

async function leadsInside(root: string, link: string): Promise<boolean> {
  if (isAbsolute(await readlink(link))) return false;
  const target = await realpath(link).catch(() => undefined);
  return target !== undefined && `${target}${sep}`.startsWith(`${root}${sep}`);
}
