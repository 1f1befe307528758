import { dirname, relative, resolve } from 'node:path';
import { stringify } from 'yaml';
import {
  pullRequestWorkflow,
  renovateCommentsFor,
  renovateConfig,
  unsetVersions,
} from '../../app/outdated/renovate.ts';
import { findRepositoryRoot, findSharingClusters } from '../../app/project/repository.ts';
import { readTextFile } from '../../base/text-file.ts';
import { renovateCommentsIn } from '../../spec/renovate.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import type { FileFlags } from '../flags.ts';
import { print, say } from '../output.ts';

export async function runExportRenovate(this: IchorContext, flags: FileFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  print(this, JSON.stringify(renovateConfig(), undefined, 2));
  const missing = renovateCommentsFor(cluster).flatMap(({ path, comment }) => {
    const where = cluster.originOf(path)?.where;
    if (where === undefined) return [];
    const present = renovateCommentsIn(readTextFile(resolve(this.cwd, where.file), where.file));
    return present.some(({ targetLine }) => targetLine + 1 === where.line)
      ? []
      : `  ${where.file}:${where.line}  ${comment}`;
  });

  if (missing.length > 0)
    say(
      this,
      ['Renovate needs a comment above each of these lines, and only one version on a line:', ...missing].join('\n'),
    );

  const unset = unsetVersions(cluster).map(({ path, comment }) => `  ${path.join('.')}  ${comment}`);
  const advice =
    'Renovate cannot update versions that are not in the file. `ichor outdated` shows the running versions. Add these lines, unless your GitOps repository sets them:';
  if (unset.length > 0) say(this, [advice, ...unset].join('\n'));
}

export async function runExportWorkflow(this: IchorContext, flags: FileFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const root = findRepositoryRoot(dirname(resolve(this.cwd, cluster.file))) ?? this.cwd;
  const versionFiles = renovateCommentsFor(cluster).flatMap(({ path }) => cluster.originOf(path)?.where?.file ?? []);
  const others = await findSharingClusters(this, cluster.file, versionFiles);
  const files = [cluster, ...others].map(({ file }) => relative(root, resolve(this.cwd, file)));
  print(this, stringify(pullRequestWorkflow(files), { lineWidth: 0 }));
}
