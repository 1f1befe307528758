/**
 * Supplies a watch with files from a Git branch. Each commit has its own checkout, so a run keeps its files while a newer commit is fetched.
 * Only fast-forwards are followed: after a force-push, or if the server or branch is unavailable, the last commit stays in use.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { hostname } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { isProcessAlive } from '../../base/file-lock.ts';
import { shellWord } from '../../base/shell-word.ts';
import { visibleText } from '../../base/visible-text.ts';
import { toPathSegment } from '../../store/paths.ts';
import { defaultFile } from '../project/default-file.ts';
import type { Confinement, Host } from '../environment/host.ts';
import type { FileSource, SourceFiles } from '../watch/extension-points.ts';
import { shortCommit } from '../../base/git-history.ts';
import { troubleOf, type Trouble } from '../watch/state.ts';
import { Clone, type Remote } from './clone.ts';
import { sayWarning } from '../environment/host.ts';

export interface BranchOptions extends Remote {
  /** The cluster files or folders to watch, relative to the repository root. Defaults to `cluster.yaml` in the root. */
  readonly paths: readonly string[];
  /** Accept only this commit and its descendants, and forget the previously followed commit. */
  readonly fromCommit?: string;
  readonly confinement: Confinement;
  readonly stateFolder: string;
}

export class Branch implements FileSource {
  /** Identifies the history being followed: a hash of the URL, branch and `fromCommit`. Commits are compared only within the same history. */
  readonly line: string;
  readonly #host: Host;
  readonly #options: BranchOptions;
  readonly #folder: string;
  readonly #trees = new Set<string>();
  #current: { readonly commit: string; readonly tree: string } | undefined;

  constructor(host: Host, options: BranchOptions) {
    const { url, branch, fromCommit, stateFolder } = options;
    [this.#host, this.#options] = [host, options];
    this.line = hashId(url, branch, fromCommit);
    // `_git` cannot collide with a cluster's folder name.
    this.#folder = join(stateFolder, '_git', hashId(url));
  }

  /** Falls back to the last commit on errors. Rejects only if no commit was ever fetched. */
  async read(signal: AbortSignal): Promise<SourceFiles> {
    const clone = this.#clone(signal);
    const last = this.#current?.commit ?? (await clone.lastFollowedCommit(this.line));
    let error: Trouble | undefined;

    try {
      const tip = await clone.fetchTip(last);
      if (tip !== last) await this.#refuseRewritten(clone, tip, last);
      return await this.#filesAtCommit(clone, tip);
    } catch (reason) {
      signal.throwIfAborted();
      if (last === undefined) throw reason;
      const trouble = troubleOf(reason);
      error = { ...trouble, message: `${trouble.message}; commit ${shortCommit(last)} stays in use` };
    }

    return { ...(await this.#filesAtCommit(clone, last)), error };
  }

  /** Whether `earlier` is in the history of `commit`, or is that commit. */
  includes(commit: string, earlier: string, signal: AbortSignal): Promise<boolean> {
    return this.#clone(signal).includes(commit, earlier);
  }

  keep(folders: ReadonlySet<string>): void {
    for (const tree of this.#trees) if (!folders.has(tree) && tree !== this.#current?.tree) this.#remove(tree);
  }

  close(): void {
    for (const tree of this.#trees) this.#remove(tree);
  }

  #remove(tree: string): void {
    this.#trees.delete(tree);
    rmSync(tree, { recursive: true, force: true });
  }

  #clone(signal: AbortSignal): Clone {
    return new Clone({ ...this.#host, signal }, this.#options, join(this.#folder, 'clone'));
  }

  async #refuseRewritten(clone: Clone, tip: string, last: string | undefined): Promise<void> {
    const { url, fromCommit } = this.#options;
    const earlier = last ?? fromCommit;
    if (earlier === undefined || (await clone.includes(tip, earlier))) return;

    const what = last === undefined ? '--from-commit' : 'the branch was rewritten';
    throw new IchorError('refused', `${what}: ${shortCommit(tip)} of ${url} does not include ${shortCommit(earlier)}`, {
      hint: rewrittenHint(tip, earlier),
    });
  }

  async #filesAtCommit(clone: Clone, commit: string): Promise<SourceFiles> {
    if (this.#current?.commit !== commit) {
      const tree = this.#newTree();
      const links = await clone.checkOut(commit, tree);
      await clone.recordFollowedCommit(this.line, commit);
      this.#current = { commit, tree };
      this.#host.say(`Following commit ${shortCommit(commit)} of ${this.#options.url}.`);

      if (links.length > 0)
        sayWarning(
          this.#host,
          `symlinks that do not point to a file in the repository are ignored: ${visibleText(links.join(', '))}`,
        );
    }

    const { paths, confinement } = this.#options;
    const cwd = this.#current.tree;
    const checkedOut = { commit, gitFolder: resolve(this.#host.cwd, this.#folder, 'clone') };
    const host = { ...this.#host, cwd, env: envWithAbsolutePaths(this.#host), confinement, checkedOut };

    return { host, paths: paths.length > 0 ? paths : [defaultFile(cwd)], revision: commit };
  }

  /** Creates a checkout folder, and removes checkouts that dead processes on this host left behind. */
  #newTree(): string {
    const parent = join(this.#folder, 'checkouts', toPathSegment(hostname()));
    mkdirSync(parent, { recursive: true, mode: 0o700 });
    for (const name of readdirSync(parent))
      if (!isProcessAlive(Number.parseInt(name, 10))) rmSync(join(parent, name), { recursive: true, force: true });
    const tree = mkdtempSync(join(parent, `${process.pid}-`));
    this.#trees.add(tree);

    return tree;
  }
}

export function rewrittenHint(tip: string, earlier: string): string {
  return `If that is intended, push \`git merge -s ours ${shortCommit(earlier)}\`, or start \`ichor watch\` with --from-commit ${shortCommit(tip)}.`;
}

function hashId(...parts: readonly (string | undefined)[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

/** Child processes start in the checkout, so anchor the operator's relative paths to the original working directory. */
function envWithAbsolutePaths({ cwd, env }: Host): Host['env'] {
  const { PATH: path, SOPS_AGE_KEY_CMD: command } = env;
  const own = Object.entries(env).filter(([name]) => !/^ICHOR_(?:GIT_|UI_TOKEN$)/.test(name));

  return {
    ...Object.fromEntries(own),
    ...(path !== undefined && {
      PATH: path
        .split(delimiter)
        .map((one) => resolve(cwd, one))
        .join(delimiter),
    }),
    ...(command !== undefined && { SOPS_AGE_KEY_CMD: `sh -c 'cd "$0" && exec "$@"' ${shellWord(cwd)} ${command}` }),
  };
}
