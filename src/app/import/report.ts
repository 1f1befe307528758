/** The result of an import, and the check of the cluster file that it has made. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { loadConfigured } from '../../render/configured.ts';
import { createRedactor } from '../../secrets/redact.ts';
import type { Finding } from '../../spec/finding.ts';
import type { ConfigDifference } from '../../spec/import/differences.ts';
import { withFixes } from '../../spec/import/fixes.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { hasErrors, type LoadResult } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';

export interface ImportReport {
  readonly text: string;
  /** Patch files that `text` names and that are written beside it, by path. */
  readonly files?: ReadonlyMap<string, string>;
  readonly notes: readonly ImportNote[];
  readonly differences: readonly ConfigDifference[];
  /** Errors of `check` in the file that was made. */
  readonly findings: readonly Finding[];
  /** Why the two were not compared. */
  readonly notCompared?: string;
  /** Secrets of the old files: none of them is printed or written. */
  readonly secrets: readonly string[];
}

/** The name of the file while it is checked. */
export const CLUSTER_FILE = 'cluster.yaml';

export interface FileCheck {
  /** What `ichor check` finds in the machine configs of a cluster. */
  readonly verify: (cluster: Cluster) => Promise<readonly Finding[]>;
  /** Files that the cluster file names, by the path that it has for them. */
  readonly readFile?: ((path: string) => string | undefined) | undefined;
  readonly secrets: readonly string[];
}

export interface CheckedFile {
  /** With a comment `# Fix: …` at each error. */
  readonly text: string;
  readonly findings: readonly Finding[];
  /** Undefined when a part of the file is not understood. */
  readonly cluster: Cluster | undefined;
}

export async function checkedFile(draft: string, check: FileCheck): Promise<CheckedFile> {
  const first = await judged(draft, check);
  const { redact } = createRedactor(check.secrets);
  const told = first.findings.map(({ message, hint, ...finding }) => ({
    ...finding,
    message: redact(message),
    ...(hint !== undefined && { hint: redact(hint) }),
  }));
  const text = withFixes(draft, told, CLUSTER_FILE);
  // The comments have moved the lines.
  const { findings, cluster } = text === draft ? first : await judged(text, check);
  return { text, findings: findings.filter(({ severity }) => severity === 'error'), cluster };
}

async function judged(text: string, { verify, readFile }: FileCheck): Promise<LoadResult> {
  const loaded = await loadConfigured({
    path: CLUSTER_FILE,
    readFile: (path) => (path === CLUSTER_FILE ? text : readFile?.(path)),
  });
  if (loaded.cluster === undefined || hasErrors(loaded.findings)) return loaded;
  return { ...loaded, findings: [...loaded.findings, ...(await verify(loaded.cluster))] };
}

/** `compare` renders the cluster, which a file with errors may not allow. */
export function comparison(
  cluster: Cluster | undefined,
  compare: (cluster: Cluster) => readonly ConfigDifference[],
): Pick<ImportReport, 'differences' | 'notCompared'> {
  if (cluster === undefined) return { differences: [], notCompared: 'the file has errors: correct them first' };
  try {
    return { differences: compare(cluster) };
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    return { differences: [], notCompared: messageOf(reason) };
  }
}
