/** Finds the Git repository that a cluster file's folder belongs to, and the commands that publish it. It changes nothing. */
import { relative, resolve, sep } from 'node:path';
import type { GitClone } from '../../base/git-history.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Host } from '../environment/host.ts';
import { gitHistories } from '../project/git-history.ts';
import { findRepositoryRoot, realPathOf } from '../project/repository.ts';
import { isSameRepository, type RepositoryUrl } from '../../spec/repository-url.ts';
import { committedInClear } from '../credentials/committed-secrets.ts';

export type WithheldPush = Readonly<Record<'why' | 'hint', string>>;

export interface Placement {
  /** The repository's root, relative to the cluster file's folder. */
  readonly checkout: string;
  /** The way back from there: empty, or ending in a slash. */
  readonly prefix: string;
  readonly branch: string;
  /** Why the commands have no push, and what to do instead. */
  readonly withheldPush?: WithheldPush;
  /** What the user types to commit and push these paths. Both are relative to the working directory. */
  readonly commandsFor: (paths: readonly string[]) => readonly string[];
}

/** `folder` is relative to the working directory. */
export function placeRepository(host: Host, folder: string, repository: RepositoryUrl): Placement {
  const cwd = realPathOf(host.cwd);
  const own = realPathOf(resolve(host.cwd, folder));
  const answer = gitHistories(host)(folder).clone();
  const remoteOf = ({ remotes }: GitClone): string | undefined =>
    Object.entries(remotes).find(([, url]) => isSameRepository(repository, url))?.[0];

  // A repository that merely surrounds the folder, as one of a home directory does, must not be pushed to this URL.
  const isMeant = (one: GitClone): boolean =>
    one.root === own || one.hasFolder || remoteOf(one) !== undefined || (one.root === cwd && !one.hasCommit);
  const clone = answer.kind === 'known' && isMeant(answer.value) ? answer.value : undefined;
  const { root = own, branch = 'main' } = clone ?? {};
  const known = clone && remoteOf(clone);
  const isUnread = answer.kind === 'unknown' && findRepositoryRoot(own) === own;
  const withheldPush = isUnread ? unreadHistory(answer.why) : clone && objectionToPush(host, clone, known);
  const git = own === cwd ? 'git' : `git -C ${shellWord(folder)}`;

  return {
    checkout: slashed(relative(own, root)) || '.',
    prefix: root === own ? '' : `${slashed(relative(root, own))}/`,
    branch,
    withheldPush,
    commandsFor(paths) {
      const words = paths
        .map((path) => relative(resolve(host.cwd, folder), resolve(host.cwd, path)))
        .map((path) => shellWord(path.replace(/^[-:]/, './$&')))
        .join(' ');
      const isNew = clone === undefined && !isUnread;

      // Without paths, the commit would also take whatever is staged already.
      const commit = [
        `${git} add ${words}`,
        `${git} commit -m "Add Flux and a first application"${isNew ? '' : ` ${words}`}`,
      ];
      if (withheldPush !== undefined) return commit;

      return [
        ...(isNew ? [`${git} init -b main`] : []),
        ...(known === undefined
          ? [`${git} remote add origin ${shellWord(repository.belowHome ?? repository.url)}`]
          : []),
        ...commit,
        `${git} push -u ${shellWord(known ?? 'origin')} ${shellWord(branch)}`,
      ];
    },
  };
}

const FRESH_START =
  'copy the files of the `git add` line to the same paths in a new clone of the repository, and push from there';

/** A push sends every commit that the server lacks. `remote` is the one that has the repository's URL. */
function objectionToPush(host: Host, clone: GitClone, remote: string | undefined): WithheldPush | undefined {
  if (remote === undefined) {
    const hint = `If everything in this clone may be published there, add the remote and push. Otherwise ${FRESH_START}.`;
    if (clone.hasCommit) {
      const why = 'this clone has no remote with that URL, and a push would publish its whole history';
      const all = committedInClear(host, clone.root, ['HEAD']);
      if (all.kind === 'unknown') return unreadHistory(all.why);
      return leakingHistory(`${why}. Its commits`, all.value) ?? { why, hint };
    }

    return 'origin' in clone.remotes ? { why: 'the `origin` of this clone is another repository', hint } : undefined;
  }

  if (!clone.hasCommit) return undefined;
  if (clone.branch === undefined)
    return {
      why: 'this clone is not on a branch',
      hint: 'Switch to `main`, which Flux will sync, before you commit and push.',
    };

  const found = committedInClear(host, clone.root, ['HEAD', '--not', `--remotes=${remote}`]);
  return found.kind === 'unknown'
    ? unreadHistory(found.why)
    : leakingHistory('commits that are not pushed yet', found.value);
}

function leakingHistory(commits: string, files: readonly string[]): WithheldPush | undefined {
  if (files.length === 0) return undefined;
  return {
    why: `${commits} have secrets in the clear, in ${files.join(', ')}`,
    hint: `Remove those files from the history, or ${FRESH_START}.`,
  };
}

function unreadHistory(why: string): WithheldPush {
  return {
    why: `the history that it would publish could not be checked: ${why}`,
    hint: `Push if no commit has a secret. Otherwise ${FRESH_START}.`,
  };
}

function slashed(path: string): string {
  return path.replaceAll(sep, '/');
}
