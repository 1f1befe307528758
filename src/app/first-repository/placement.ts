/** Finds the Git repository that a cluster file's folder belongs to, and the commands that publish it. It changes nothing. */
import { relative, resolve, sep } from 'node:path';
import type { GitClone } from '../../base/git-history.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Host } from '../environment/host.ts';
import { gitHistories } from '../project/git-history.ts';
import { realPathOf } from '../project/repository.ts';
import { isSameRepository, type RepositoryUrl } from './repository-url.ts';

export interface Placement {
  /** The repository's root, relative to the cluster file's folder. */
  readonly checkout: string;
  /** The way back from there: empty, or ending in a slash. */
  readonly prefix: string;
  readonly branch: string;
  /** What the user types to commit and push these paths. Both are relative to the working directory. */
  readonly commandsFor: (paths: readonly string[]) => readonly string[];
}

/** `folder` is relative to the working directory. */
export function placeRepository(host: Host, folder: string, repository: RepositoryUrl): Placement {
  const [cwd, own] = [realPathOf(host.cwd), realPathOf(resolve(host.cwd, folder))];
  const answer = gitHistories(host)(folder).clone();
  const remoteOf = ({ remotes }: GitClone): string | undefined =>
    Object.entries(remotes).find(([, url]) => isSameRepository(repository, url))?.[0];
  // A repository that merely surrounds the folder, as one of a home directory does, must not be pushed to this URL.
  const isMeant = (one: GitClone): boolean =>
    one.root === own || one.hasFolder || remoteOf(one) !== undefined || (one.root === cwd && !one.hasCommit);
  const clone = answer.kind === 'known' && isMeant(answer.value) ? answer.value : undefined;
  const { root = own, branch = 'main', remotes = {} } = clone ?? {};
  const known = clone && remoteOf(clone);
  const remote = known ?? ('origin' in remotes ? 'flux' : 'origin');
  const git = own === cwd ? 'git' : `git -C ${shellWord(folder)}`;
  return {
    checkout: slashed(relative(own, root)) || '.',
    prefix: root === own ? '' : `${slashed(relative(root, own))}/`,
    branch,
    commandsFor: (paths) => [
      ...(clone === undefined ? [`${git} init -b main`] : []),
      ...(known === undefined ? [`${git} remote add ${remote} ${shellWord(repository.url)}`] : []),
      `${git} add ${paths.map((path) => shellWord(relative(resolve(host.cwd, folder), resolve(host.cwd, path)))).join(' ')}`,
      `${git} commit -m "Add Flux and a first application"`,
      `${git} push -u ${shellWord(remote)} ${shellWord(branch)}`,
    ],
  };
}

function slashed(path: string): string {
  return path.replaceAll(sep, '/');
}
