/** Names the files of the GitOps checkout that cannot be read. It fetches nothing, and decrypts nothing. */
import { join, resolve } from 'node:path';
import type { UnreadableFile } from '../../addons/git/held-chart.ts';
import { cniAndRepository, unreadableCniFiles } from '../../addons/git/held-cni.ts';
import { unreadableFilesOf } from '../../addons/git/named-chart.ts';
import { readRepositoryCharts } from '../../addons/git/repository-charts.ts';
import { isFolder } from '../../base/text-file.ts';
import { markAccepted } from '../../spec/accept.ts';
import { bootstrapCharts, isInGit } from '../../spec/bootstrap/roles.ts';
import type { Finding } from '../../spec/finding.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { readWorkTree } from './work-tree.ts';

/** A file that the chain or the CNI needs gets a warning, and any other that is deployed a notice. */
export async function unreadableGitFindings(
  host: Pick<Host, 'cwd' | 'env'>,
  cluster: Cluster,
): Promise<readonly Finding[]> {
  const { checkout, path } = repositoryToRead(cluster) ?? {};
  const [items, cni] = [bootstrapCharts(cluster).filter(isInGit), cniAndRepository(cluster)?.wants];
  // The plan that needs a missing checkout reports it.
  if (checkout === undefined || (items.length === 0 && cni === undefined) || !isFolder(resolve(host.cwd, checkout)))
    return [];
  const inGit = readRepositoryCharts(await readWorkTree(host, checkout), [], path);
  const needing = new Map<UnreadableFile, Set<string>>(inGit.unreadable.map((problem) => [problem, new Set()]));
  const add = (name: string, problems: readonly UnreadableFile[]): void => {
    for (const problem of problems) needing.set(problem, (needing.get(problem) ?? new Set<string>()).add(name));
  };
  for (const item of items) add(item.name, unreadableFilesOf(item, inGit));
  if (cni !== undefined) add(cni.product === 'chart' ? 'the CNI' : cni.product, unreadableCniFiles(cni, inGit));
  const findings = [...needing].map(([{ file, line = 1, column = 1, why, hint }, names]): Finding => ({
    rule: 'git-file-unreadable',
    severity: names.size > 0 ? 'warning' : 'notice',
    message: `${names.size > 0 ? `Ichor cannot read ${[...names].join(', ')} from Git` : 'Ichor cannot read this file, and does not need it'}: ${why}`,
    hint,
    where: { file: join(checkout, file), line, column },
  }));
  return markAccepted(cluster, findings);
}
