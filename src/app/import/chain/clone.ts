/** Reads the Git repository into which a cluster file is imported. */
import { relative, resolve } from 'node:path';
import type { GitFiles } from '../../../addons/git/held-chart.ts';
import { readCheckout } from '../../../addons/git/repository.ts';
import { findRepositoryRoot } from '../../project/repository.ts';

export interface Clone {
  readonly files: GitFiles;
  /** The cluster file's folder within the repository; empty at its root. */
  readonly home: string;
}

/** A repository in the user's home directory holds dotfiles, and is not searched. */
export async function readClone(folder: string, homeDirectory: string | undefined): Promise<Clone | undefined> {
  const root = findRepositoryRoot(folder);
  if (root === undefined || root === homeDirectory) return undefined;
  const files = [...(await readCheckout(root))].filter(([path]) => !/(^|\/)(\.|archived?\/)/.test(path));
  return { files: new Map(files), home: relative(root, folder) };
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
