/** Asks the `git` program about a local clone. The calls take milliseconds, so they are synchronous, like the reading of the cluster file. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import { endingText, exitCodeOf, isMissing } from '../../base/program.ts';
import { messageOf } from '../../base/errors.ts';
import type {
  Ancestry,
  FileVersion,
  GitAccess,
  GitAnswer,
  GitClone,
  GitEdit,
  GitHistory,
  GitRevision,
  OpenGitHistory,
  PushState,
  SyncedPart,
} from '../../base/git-history.ts';
import { runGitSync } from '../../base/git.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { Host } from '../environment/host.ts';
import { findRepositoryRoot, realPathOf } from './repository.ts';

type GitHost = Pick<Host, 'cwd' | 'env' | 'checkedOut'>;

const OPTIONS = ['--literal-pathspecs', '--no-optional-locks'];
/** The same patches under any user's config. A `textconv` would decrypt files. */
const PATCHES = ['--unified=0', '--root', '-m', '--no-color', '--no-ext-diff', '--no-textconv', '--no-show-signature'];
const NO_GIT = 'there is no `git` on the PATH';
const RECENT_COMMITS = 500;
export const LOCAL_GIT_VARIABLES: GitHost['env'] = {
  // A partial clone would download a commit that it is asked about. Older releases of Git know only the second variable.
  GIT_NO_LAZY_FETCH: '1',
  GIT_ALLOW_PROTOCOL: 'none',
  // A hook sets these for its own repository.
  GIT_DIR: undefined,
  GIT_COMMON_DIR: undefined,
  GIT_WORK_TREE: undefined,
  GIT_INDEX_FILE: undefined,
};

export function gitHistories(host: GitHost): OpenGitHistory {
  const opened = new Map<string, GitHistory>();
  return (folder) => {
    const history = opened.get(folder) ?? new LocalHistory(host, folder);
    opened.set(folder, history);
    return history;
  };
}

/** Returns Git's output, or undefined if it answers "no" by exit code 1. Throws if Git fails. */
export type RunGit = (...args: readonly string[]) => string | undefined;

/** For a question about the files of the clone that contains `folder`. The answer is unknown if `question` throws. */
export function askGit<T>(host: GitHost, folder: string, question: (git: RunGit) => T): GitAnswer<T> {
  return new LocalHistory(host, folder).ask(question);
}

class LocalHistory implements GitHistory {
  readonly id: string;
  readonly #host: GitHost;
  /** As the user wrote it. */
  readonly #name: string;
  readonly #folder: string;
  readonly #root: string | undefined;
  /** Set for a tree of `ichor watch`. It has no `.git`, and a repository around the state folder is not its own. */
  readonly #checkedOut: GitHost['checkedOut'];
  readonly #outputs = new Map<string, string | undefined>();
  readonly #versions = new Map<string, FileVersion | undefined>();

  constructor(host: GitHost, name: string) {
    [this.#host, this.#name, this.#folder] = [host, name, realPathOf(resolve(host.cwd, name))];
    const tree = realPathOf(host.cwd);
    this.#checkedOut = isWithin(tree, this.#folder) ? host.checkedOut : undefined;
    this.#root = this.#checkedOut === undefined ? findRepositoryRoot(this.#folder) : tree;
    this.id = `${hostname()}:${this.#root ?? this.#folder}`;
  }

  head(): GitAnswer<GitRevision> {
    return answer(() => ({ commit: this.#head(), isDirty: this.#isDirty(['.']) }));
  }

  lastChange(files: readonly string[]): GitAnswer<GitRevision> {
    return answer(() => {
      const head = this.#head();
      const paths = this.#pathsOf(files);
      const commit = paths.length > 0 && this.#git('rev-list', '--max-count=1', head, '--', ...paths);
      if (!commit) throw new Error('none of the files is committed');
      return { commit, isDirty: this.#isDirty(paths) };
    });
  }

  edits(files: readonly string[], after?: number): GitAnswer<readonly GitEdit[]> {
    return answer(() => {
      const limit = after === undefined ? '--max-count=1' : `--max-age=${after + 1}`;
      const range = [limit, this.#head(), '--', ...this.#pathsOf(files)];
      const log = this.#git('log', '--format=%x00%ct %at %ae', ...PATCHES, ...range) ?? '';
      return log.split('\0').slice(1).map(parseEdit);
    });
  }

  ancestry(commit: string): GitAnswer<Ancestry> {
    return answer(() => {
      // The id comes from the cluster, and Git would take other text for an option or a branch.
      if (!/^(?:[\da-f]{40}|[\da-f]{64})$/.test(commit)) throw new Error(`${visibleText(commit)} is no commit`);

      const head = this.#head();
      const isFetched = this.#git('rev-parse', '--verify', '--quiet', `${commit}^{commit}`) !== undefined;
      if (isFetched && this.#git('merge-base', '--is-ancestor', commit, head) !== undefined) return 'included';
      if (this.#git('rev-parse', '--is-shallow-repository') !== 'true') return isFetched ? 'fetched' : 'absent';
      if (this.#cutOffParents(head).includes(commit)) return 'included';

      throw new Error('the clone is shallow');
    });
  }

  /** The oldest commits of a shallow clone still list the parents that the clone lacks. */
  #cutOffParents(head: string): readonly string[] {
    const oldest = this.#git('rev-list', '--max-parents=0', head)?.split('\n') ?? [];

    return oldest.flatMap((commit) => {
      const [header = ''] = (this.#git('cat-file', 'commit', commit) ?? '').split('\n\n');
      return header.match(/(?<=^parent )\w+$/gm) ?? [];
    });
  }

  blobs(): GitAnswer<readonly string[]> {
    return answer(() => {
      const head = this.#head();
      const raw = ['--format=', '--raw', '--no-abbrev', '--no-renames', '--root', '--no-show-signature'];
      const changes = this.#git('log', ...raw, `--max-count=${RECENT_COMMITS}`, head);
      const tree = this.#git('ls-tree', '-r', '--full-tree', head);

      return [...new Set(`${changes}\n${tree}`.match(/\b[\da-f]{40}\b/g))];
    });
  }

  versionOf(file: string): FileVersion | undefined {
    if (!this.#versions.has(file)) this.#versions.set(file, readVersion(resolve(this.#host.cwd, file)));
    return this.#versions.get(file);
  }

  access(): GitAccess {
    if (this.#root === undefined) return { kind: 'no-repository' };

    const found = answer(() => this.#git('rev-parse', '--git-dir'));
    if (found.kind === 'known') return { kind: 'readable' };

    return found.why === NO_GIT ? { kind: 'no-git' } : { kind: 'refused', root: this.#root, why: found.why };
  }

  clone(): GitAnswer<GitClone> {
    return answer(() => {
      if (this.#root === undefined) throw new Error(`the directory ${this.#name} is not in a Git repository`);

      const branch = this.#git('symbolic-ref', '--quiet', 'HEAD')?.replace(/^refs\/heads\//, '');
      return {
        root: this.#root,
        branch,
        remotes: this.#remotes(),
        hasCommit: this.#has('HEAD'),
        hasFolder: Boolean(this.#git('ls-files', '--', '.')),
      };
    });
  }

  pushState({ revision = 'HEAD', folder }: SyncedPart): GitAnswer<PushState> {
    return answer(() => {
      // `ichor watch` has fetched this tree from the server.
      if (this.#checkedOut !== undefined) return 'pushed';
      if (this.#root === undefined) return 'no-repository';
      if (!this.#has('HEAD') || !this.#git('ls-tree', '--name-only', 'HEAD'))
        return this.#root === this.#folder ? 'no-commit' : 'no-repository';

      const remotes = Object.keys(this.#remotes());
      if (remotes.length === 0) return 'no-remote';

      const branches = remotes.map((name) => `refs/remotes/${name}/${revision}`).filter((ref) => this.#has(ref));
      if (branches.length === 0 && revision !== 'HEAD') {
        if (/^[\da-f]{7,64}$/.test(revision) || this.#has(`refs/tags/${revision}`))
          throw new Error('a clone does not record which tags and commits the server has');
        return 'no-branch';
      }

      if (folder !== undefined && this.#isDirty([folder])) return 'uncommitted';

      const pushed = revision === 'HEAD' ? ['--remotes'] : branches;
      return this.#git('rev-list', '--max-count=1', 'HEAD', '--not', ...pushed, '--', folder ?? '.')
        ? 'unpushed'
        : 'pushed';
    });
  }

  #pathsOf(files: readonly string[]): readonly string[] {
    return files
      .map((file) => realPathOf(resolve(this.#host.cwd, file)))
      .filter((path) => isWithin(this.#root ?? this.#folder, path))
      .map((path) => this.#submoduleOf(path) ?? path);
  }

  /** The repository records only a submodule's commit, so that stands for the files in it. */
  #submoduleOf(path: string): string | undefined {
    const inner = findRepositoryRoot(dirname(path));
    if (inner === undefined || this.#root === undefined || inner === this.#root || !isWithin(this.#root, inner))
      return undefined;

    return this.#submoduleOf(inner) ?? inner;
  }

  ask<T>(question: (git: RunGit) => T): GitAnswer<T> {
    return answer(() => question((...args) => this.#git(...args)));
  }

  #remotes(): GitClone['remotes'] {
    const lines = this.#git('config', '--local', '--get-regexp', String.raw`^remote\..*\.url$`) ?? '';
    return Object.fromEntries(
      [...lines.matchAll(/^remote\.(\S+)\.url (.*)$/gm)].map(([, name = '', url = '']) => [name, url]),
    );
  }

  #has(ref: string): boolean {
    return this.#git('rev-parse', '--verify', '--quiet', ref) !== undefined;
  }

  /** The history of a repository that merely surrounds the folder, as one of a home directory does, says nothing about it. */
  #head(): string {
    if (this.#root === undefined) throw new Error(`the directory ${this.#name} is not in a Git repository`);
    const head = this.#checkedOut?.commit ?? this.#git('rev-parse', '--verify', '--quiet', 'HEAD');
    if (!head || !this.#git('ls-tree', '--name-only', head))
      throw new Error(`the directory ${this.#name} is not committed`);
    return head;
  }

  #isDirty(paths: readonly string[]): boolean {
    if (this.#checkedOut !== undefined) return false;
    const changes = this.#git('status', '--porcelain', '--untracked-files=all', '--', ...paths);
    // The Finder of macOS writes this file into every folder that it shows.
    return changes?.split('\n').some((line) => line !== '' && !/[ /]\.DS_Store"?$/.test(line)) ?? true;
  }

  /** The output, or undefined if Git answers "no" by exit code 1. Throws if Git fails. */
  #git(...args: readonly string[]): string | undefined {
    const key = args.join('\0');
    if (this.#outputs.has(key)) return this.#outputs.get(key);

    const place = this.#checkedOut && [`--git-dir=${this.#checkedOut.gitFolder}`, `--work-tree=${this.#root}`];
    const result = runGitSync(['-C', this.#folder, ...OPTIONS, ...(place ?? []), ...args], {
      ...this.#host.env,
      ...LOCAL_GIT_VARIABLES,
    });
    if (isMissing(result)) throw new Error(NO_GIT);

    const status = exitCodeOf(result);
    if (status !== 0 && status !== 1) {
      const why = /^fatal: (.*)/m.exec(result.stderr)?.[1] ?? endingText(result.ending);
      throw new Error(`\`git ${args[0]}\` failed: ${visibleText(why)}`);
    }

    this.#outputs.set(key, status === 0 ? result.stdout.trim() : undefined);
    return this.#outputs.get(key);
  }
}

function readVersion(path: string): FileVersion | undefined {
  try {
    // A secret may come from a pipe, which can be read only once.
    const stats = statSync(path);
    if (!stats.isFile()) return undefined;

    const bytes = readFileSync(path);
    const blob = createHash('sha1').update(`blob ${bytes.length}\0`).update(bytes).digest('hex');

    return { blob, modifiedAt: stats.mtimeMs };
  } catch {
    return undefined;
  }
}

function parseEdit(text: string): GitEdit {
  const [header = '', ...patch] = text.split('\n');
  const [committedAt, ...author] = header.split(' ');
  const lines = (sign: string): readonly string[] =>
    patch
      .filter((line) => line.startsWith(sign) && !line.startsWith(`${sign.repeat(3)} `))
      .map((line) => line.slice(1));

  return {
    committedAt: Number(committedAt),
    authorship: author.join(' '),
    addedLines: lines('+'),
    removedLines: lines('-'),
  };
}

function answer<T>(ask: () => T): GitAnswer<T> {
  try {
    return { kind: 'known', value: ask() };
  } catch (reason) {
    return { kind: 'unknown', why: messageOf(reason) };
  }
}

function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return !isAbsolute(way) && way.split(sep)[0] !== '..';
}
