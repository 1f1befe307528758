/** Puts what `ichor check` says of the chain and the repository into an import's report. */
import { join } from 'node:path';
import { resolveInRepository, type GitFiles } from '../../../addons/git/held-chart.ts';
import { isFolder } from '../../../base/text-file.ts';
import type { Finding } from '../../../spec/finding.ts';
import { repositoryToRead } from '../../../spec/gitops.ts';
import { withFixComments } from '../../../spec/import/fixes.ts';
import { findingAt } from '../../../spec/lint/rule.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { Host } from '../../environment/host.ts';
import { checkGitOps } from '../../project/gitops-check.ts';
import { findRepositoryRoot } from '../../project/repository.ts';
import { readWorkTree } from '../../project/work-tree.ts';
import { CLUSTER_FILE, loadDraft, redacted, type FileCheck, type ImportReport } from '../report.ts';

/** `host.cwd` is the folder of the cluster file. Each finding points into that file, and its message names any other. */
export async function rehearseChain(host: Host, cluster: Cluster): Promise<readonly Finding[]> {
  const { ofChain, ofRepository } = await checkGitOps(host, cluster, await readSurroundingClone(host, cluster));
  const placed = ofRepository.map(({ where, message, ...rest }) => {
    const place = where === undefined || where.file === cluster.file ? '' : `${where.file}:${where.line}: `;
    return findingAt(cluster, { ...rest, message: `${place}${message}` }, ['gitops']);
  });
  return [...ofChain, ...placed];
}

/** Only a chain gives the file a `checkout`. The clone around it is the cluster's repository if it has the cluster's folder. */
async function readSurroundingClone(host: Host, cluster: Cluster): Promise<GitFiles | undefined> {
  const { checkout, path = '' } = repositoryToRead(cluster) ?? {};
  const root = findRepositoryRoot(host.cwd);
  const folder = resolveInRepository('', path);
  if (checkout !== undefined || root === undefined || root === host.env['HOME'] || !folder) return undefined;
  return isFolder(join(root, folder)) ? readWorkTree(host, root) : undefined;
}

export interface ChainCheck {
  readonly checkChain?: (cluster: Cluster) => Promise<readonly Finding[]>;
}

/** Adds what a new cluster's chain would run into, as findings and as comments. A file with errors is not checked. */
export async function withChainFindings<Report extends ImportReport>(
  report: Report,
  { checkChain, readFile }: ChainCheck & Pick<FileCheck, 'readFile'>,
): Promise<Report> {
  if (checkChain === undefined || report.findings.length > 0 || !/^(?:bootstrap|gitops):/m.test(report.text))
    return report;

  const { cluster, findings } = await loadDraft(report.text, (path) => report.files?.get(path) ?? readFile?.(path));
  if (cluster === undefined) return report;

  const ofFile = findings.filter(({ certain, rule }) => rule.startsWith('helmfile-') || STOPS.has(certain));
  const place = cluster.bootstrap === undefined ? 'gitops' : 'bootstrap';
  const found = redacted([...(place === 'bootstrap' ? ofFile : []), ...(await checkChain(cluster))], report.secrets);

  // A notice, such as that of a hook, may need no action.
  const notes = [
    ...report.notes,
    ...found
      .filter(({ severity }) => severity === 'notice')
      .map(({ message, hint = '' }) => ({ kind: 'check' as const, place, what: message, reason: hint })),
  ];
  const toFix = found.filter(({ severity }) => severity !== 'notice');
  if (toFix.length === 0) return { ...report, notes };

  // The comments move the lines, so the findings keep no position.
  const chainFindings = toFix.map(({ severity, rule, message, hint }) => ({
    severity,
    rule,
    message,
    hint: hint || undefined,
  }));

  return { ...report, notes, text: withFixComments(report.text, toFix, CLUSTER_FILE), chainFindings };
}

/** The failures that are certain in any new cluster. */
const STOPS: ReadonlySet<Finding['certain']> = new Set(['always', 'in-new-cluster', 'without-dns'] as const);
