/** Finds the Git repository around a cluster file, and the other clusters in it that share a file. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { readTextFile, readTextFileIfThere } from '../../base/text-file.ts';
import type { Host } from '../environment/host.ts';
import { loadFile } from './cluster-file.ts';
import { clusterFilesAmong } from './fleet.ts';

export interface SharingCluster {
  /** Its cluster file, relative to the working directory. */
  readonly file: string;
  /** Those of the given files that it reads. */
  readonly shared: readonly string[];
}

/** Without a repository the folder may be a whole home directory. */
const DEPTH_WITHOUT_REPOSITORY = 2;

export function findRepositoryRoot(folder: string): string | undefined {
  if (existsSync(join(folder, '.git'))) return folder;
  const above = dirname(folder);
  return above === folder ? undefined : findRepositoryRoot(above);
}

/** The clusters other than `own` that read any of `files`. Outside a repository, it searches the folder that contains all of these. */
export async function findSharingClusters(
  host: Host,
  own: string,
  files: readonly string[],
): Promise<readonly SharingCluster[]> {
  const { cwd } = host;
  const common = commonFolder([own, ...files].map((file) => resolve(cwd, file)));
  const root = findRepositoryRoot(common);
  const paths = readableYamlFiles(root ?? common, root === undefined ? DEPTH_WITHOUT_REPOSITORY : Infinity);
  const found: SharingCluster[] = [];

  for (const path of clusterFilesAmong(cwd, paths, (one) => orElse(() => readTextFile(one), ''))) {
    if (realPathOf(path) === realPathOf(resolve(cwd, own))) continue;

    const read = new Set<string>();
    await loadFile(host, path, (one) => {
      read.add(realPathOf(one));
      return orElse(() => readTextFileIfThere(one, one), undefined);
    });
    const shared = files.filter((file) => read.has(realPathOf(resolve(cwd, file))));
    if (shared.length > 0) found.push({ file: relative(cwd, path), shared });
  }

  return found;
}

/** Resolves symbolic links, so that two names of one file are equal. A missing file keeps its path. */
export function realPathOf(path: string): string {
  return orElse(() => realpathSync(path), path);
}

function commonFolder([first = '', ...others]: readonly string[]): string {
  const folder = dirname(first);
  return others.some((path) => relative(folder, path).startsWith('../')) ? commonFolder([folder, ...others]) : folder;
}

/** The user has not named these folders, so one that cannot be read is no error. */
export function readableYamlFiles(folder: string, depth: number): readonly string[] {
  return orElse(() => readdirSync(folder, { withFileTypes: true }), [])
    .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return depth > 0 ? readableYamlFiles(path, depth - 1) : [];
      return /\.ya?ml$/.test(path) ? path : [];
    });
}

function orElse<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
