/** Finds the files and the clusters around a secrets file, since the `secrets` commands are given no cluster file. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { findRulesFile } from '../../secrets/sops/creation-rules.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { loadFile } from '../project/cluster-file.ts';
import { defaultFile } from '../project/default-file.ts';
import { clusterFilesAmong } from '../project/fleet.ts';
import { askGit } from '../project/git-history.ts';
import { findRepositoryRoot, readableYamlFiles } from '../project/repository.ts';
import type { KeyedFile } from '../../secrets/recipient-check.ts';
import { keysOfFile } from '../../secrets/sops/key-names.ts';

/** Enough for `kubernetes/apps/NAMESPACE/NAME/app/`. Without a repository, the folder may be a whole home directory. */
const DEPTH_WITHOUT_REPOSITORY = 6;
const MAX_FILE_BYTES = 16 * 2 ** 20;

/**
 * The files of the repository that has `file`, without those that Git ignores. Outside of one, the YAML files below its rules and below the
 * cluster file. Paths are relative to the working directory.
 */
export async function filesAround(host: Pick<Host, 'cwd' | 'env'>, file: string): Promise<readonly string[]> {
  const { cwd } = host;
  const path = resolve(cwd, file);
  const root = findRepositoryRoot(dirname(path));
  const listed =
    root && askGit(host, root, (git) => git('ls-files', '-z', '--cached', '--others', '--exclude-standard') ?? '');
  const rules = (await findRulesFile(path, readOptionalFile).catch(() => undefined))?.config;
  const marks = [rules ?? [], resolve(cwd, defaultFile(cwd))].flat().filter((one) => existsSync(one));
  const paths =
    listed && listed.kind === 'known'
      ? listed.value
          .split('\0')
          .filter(Boolean)
          .map((name) => join(root, name))
      : [
          ...readableYamlFiles(dirname(path), 0),
          ...marks.flatMap((one) => readableYamlFiles(dirname(one), DEPTH_WITHOUT_REPOSITORY)),
        ];

  return [...new Set([...marks, ...paths].map((one) => relative(cwd, one)))];
}

/** `unread` are the cluster files that do not load. */
export async function clustersAmong(
  host: Host,
  files: readonly string[],
): Promise<{ readonly clusters: readonly Cluster[]; readonly unread: readonly string[] }> {
  const clusters: Cluster[] = [];
  const unread: string[] = [];

  for (const file of clusterFilesAmong(
    host.cwd,
    files.filter((one) => /\.ya?ml$/.test(one)),
    smallText,
  )) {
    // The user has not chosen this cluster, so hints must not get its `--file`.
    const loaded = await loadFile({ ...host, clusterFiles: new Set() }, file).catch(() => undefined);
    if (loaded?.cluster === undefined) unread.push(file);
    else clusters.push(loaded.cluster);
  }

  return { clusters, unread };
}

export function sopsFilesAmong(cwd: string, files: readonly string[]): readonly KeyedFile[] {
  return [...new Set(files.map((file) => resolve(cwd, file)))].flatMap((path) => {
    const keys = keysOfFile(smallText(path));
    return keys === undefined ? [] : { ...keys, file: relative(cwd, path) };
  });
}

/** Empty for a file that is missing, binary or too large to be a manifest. */
export function smallText(path: string): string {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= MAX_FILE_BYTES ? readTextFile(path) : '';
  } catch {
    return '';
  }
}
