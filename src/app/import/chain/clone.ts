/** Reads the Git repository into which a cluster file is imported. */
import { relative, resolve } from 'node:path';
import type { GitFiles } from '../../../addons/git/held-chart.ts';
import { readGitFiles } from '../../../addons/git/repository.ts';
import { IchorError, messageOf } from '../../../base/errors.ts';
import { runGit } from '../../../base/git.ts';
import type { Host } from '../../environment/host.ts';
import { findRepositoryRoot } from '../../project/repository.ts';

export interface Clone {
  readonly files: GitFiles;
  /** Every file that Git does not ignore, read or not. */
  readonly paths?: readonly string[];
  /** The cluster file's folder within the repository; empty at its root. */
  readonly home: string;
}

const LIST_FILES = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
const SET_ASIDE = /(^|\/)(\.(?!bootstrap|helmfile)|archived?\/)/;

/** Leaves out what Git ignores. A repository in the user's home directory holds dotfiles, and is not searched. */
export async function readClone(
  folder: string,
  { env, signal }: Pick<Host, 'env' | 'signal'>,
): Promise<Clone | undefined> {
  const root = findRepositoryRoot(folder);
  if (root === undefined || root === env['HOME']) return undefined;

  const listed = await runGit(['-C', root, ...LIST_FILES], { env, signal }).catch((reason: unknown) => {
    signal.throwIfAborted();
    throw new IchorError('failed', `git cannot list the files of ${root}: ${messageOf(reason)}`);
  });
  const paths = listed.split('\0').toSorted();
  const files = readGitFiles(
    root,
    paths.filter((path) => /\.ya?ml$|Chart\.lock$/.test(path) && !SET_ASIDE.test(path)),
  );

  return { files, paths, home: relative(root, folder) };
}

/** A path in the repository, as the cluster file writes it. */
export function pathFromHome({ home }: Clone, path: string): string {
  return relative(resolve('/', home), resolve('/', path)) || '.';
}

/** A repository may serve several clusters. Keeps the items whose path shares the most folder names with the cluster's folder and name. */
export function nearest<T>(items: readonly T[], pathOf: (item: T) => string, near: string): readonly T[] {
  const words = new Set(near.split('/').filter(Boolean));
  const score = (item: T): number =>
    new Set(
      pathOf(item)
        .split('/')
        .filter((word) => words.has(word)),
    ).size;
  const best = Math.max(...items.map(score));

  return items.filter((item) => score(item) === best);
}
