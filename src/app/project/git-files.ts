/** Names the files of the GitOps checkout that cannot be read. It fetches nothing, and decrypts nothing. */
import { join, resolve } from 'node:path';
import type { GitFiles, UnreadableFile } from '../../addons/git/held-chart.ts';
import { cniAndRepository, unreadableCniFiles } from '../../addons/git/held-cni.ts';
import { unreadableFilesOf } from '../../addons/git/named-chart.ts';
import { readRepositoryCharts } from '../../addons/git/repository-charts.ts';
import { isFolder } from '../../base/text-file.ts';
import { markAccepted } from '../../spec/accept.ts';
import { bootstrapCharts, isInGit } from '../../spec/bootstrap/roles.ts';
import type { Finding } from '../../spec/finding.ts';
import { gitOpsOf, repositoryToRead } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { readWorkTree } from './work-tree.ts';
import { byRule } from '../../reference/rules/rules.ts';

/** A file that the chain or the CNI needs gets a warning, and any other that is deployed a notice. */
export async function unreadableGitFindings(
  host: Pick<Host, 'cwd' | 'env'>,
  cluster: Cluster,
): Promise<readonly Finding[]> {
  const { checkout, path } = repositoryToRead(cluster) ?? {};
  const [items, cni] = [bootstrapCharts(cluster).filter(isInGit), cniAndRepository(cluster)?.wants];
  // The plan that needs a missing checkout reports it.
  if (checkout === undefined || !isFolder(resolve(host.cwd, checkout))) return [];
  const files = await readWorkTree(host, checkout);
  const hidden = gitOpsOf(cluster).flux === undefined ? [] : encryptedKindFindings(files, checkout, path);
  if (items.length === 0 && cni === undefined) return markAccepted(cluster, hidden);
  const inGit = readRepositoryCharts(files, [], path);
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
  return markAccepted(cluster, [...findings, ...hidden]);
}

/** Such a file was encrypted by a rule for other files, which may lack Flux' key too. */
function encryptedKindFindings(files: GitFiles, checkout: string, path: string | undefined): readonly Finding[] {
  const suspects = [...files].filter(([, text]) => /^kind: ENC\[/m.test(text) && /^metadata:/m.test(text));
  if (suspects.length === 0) return [];
  const { deployed } = readRepositoryCharts(files, [], path);
  return suspects
    .filter(([file]) => deployed.has(file))
    .map(([file]) => ({
      ...byRule('git-kind-encrypted'),
      message: 'the `kind` of this object is encrypted, and Flux expects it to be readable',
      hint: "Give the file a rule in .sops.yaml with Flux' key and `encrypted_regex: ^(data|stringData)$`. Then decrypt it, and encrypt it again.",
      where: { file: join(checkout, file), line: 1, column: 1 },
    }));
}
