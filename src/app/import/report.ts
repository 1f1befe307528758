/** The result of an import, and validation of the generated cluster file. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { loadWithTexts } from '../../render/configured.ts';
import { createRedactor } from '../../secrets/redact.ts';
import type { Finding } from '../../spec/finding.ts';
import type { ConfigDifference } from '../../spec/import/differences.ts';
import { withFixComments } from '../../spec/import/fixes.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import type { SecretVariable } from '../../spec/import/secret-variables.ts';
import { hasErrors, type LoadResult } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { withRenovateComments } from '../../spec/import/renovate-comments.ts';
import type { ConfigFile } from '../../spec/import/machine-configs.ts';
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { NEWEST } from '../../catalog/versions.ts';

export interface ImportReport {
  readonly text: string;
  /** Long patches and Helm values to write beside the cluster file, keyed by the path that `text` uses. */
  readonly files?: ReadonlyMap<string, string>;
  readonly notes: readonly ImportNote[];
  readonly differences: readonly ConfigDifference[];
  /** Errors that `check` finds in the generated file. */
  readonly findings: readonly Finding[];
  /** What the proposed chain would run into in a new cluster. These do not change the exit code. */
  readonly chainFindings?: readonly Finding[];
  /** The reason why the old and new configs were not compared. */
  readonly notCompared?: string;
  /** Set if the comparison may have missed differences, since Ichor does not know the defaults of a node's Talos. */
  readonly comparedInPart?: string;
  /** Secrets from the imported files. They are never printed or written. */
  readonly secrets: readonly string[];
}

/** The file name used while validating the generated file. */
export const CLUSTER_FILE = 'cluster.yaml';

export interface FileCheck {
  /** Runs the machine config checks of `ichor check`. */
  readonly verify: (cluster: Cluster) => Promise<readonly Finding[]>;
  /** Reads a referenced file, given its path as written in the cluster file. */
  readonly readFile?: (path: string) => string | undefined;
  readonly secrets: readonly string[];
  /** The variables of the file. Rules examine their texts, although no file has them yet. */
  readonly variables?: readonly SecretVariable[];
  /** The imported files, for their Renovate comments. */
  readonly sources?: readonly ConfigFile[];
}

export interface CheckedFile {
  /** The file, with Renovate's comments, and a `# Fix: …` comment at each error. */
  readonly text: string;
  readonly findings: readonly Finding[];
  /** Undefined if the cluster file could not be fully parsed. */
  readonly cluster: Cluster | undefined;
}

export async function checkedFile(plain: string, check: FileCheck): Promise<CheckedFile> {
  const draft = withRenovateComments(plain, check.sources ?? []);
  const first = await loadAndVerify(draft, check);
  const errors = first.findings.filter(({ severity }) => severity === 'error');
  const text = withFixComments(draft, redacted(errors, check.secrets), CLUSTER_FILE);

  // Check again, because the inserted comments shift the line numbers.
  const { findings, cluster } = text === draft ? first : await loadAndVerify(text, check);
  return { text, findings: findings.filter(({ severity }) => severity === 'error'), cluster };
}

export function redacted(findings: readonly Finding[], secrets: readonly string[]): readonly Finding[] {
  if (findings.length === 0) return [];

  const { redactStrictly: redact } = createRedactor(secrets);
  return findings.map(({ message, hint, ...finding }) => ({
    ...finding,
    message: redact(message),
    hint: hint === undefined ? undefined : redact(hint),
  }));
}

export function loadDraft(
  text: string,
  readFile: FileCheck['readFile'],
  variables: readonly SecretVariable[] = [],
): Promise<LoadResult> {
  const texts = new Map(
    variables.flatMap(({ name, value, setting }) =>
      value === undefined || setting === undefined ? [] : [[name, value] as const],
    ),
  );

  return loadWithTexts(
    { path: CLUSTER_FILE, readFile: (file) => (file === CLUSTER_FILE ? text : readFile?.(file)) },
    texts,
  );
}

async function loadAndVerify(text: string, { verify, readFile, variables }: FileCheck): Promise<LoadResult> {
  const loaded = await loadDraft(text, readFile, variables);
  if (loaded.cluster === undefined || hasErrors(loaded.findings)) return loaded;
  return { ...loaded, findings: [...loaded.findings, ...(await verify(loaded.cluster))] };
}

/** Runs `compare`, or reports why it could not run: a file with errors may fail to render. */
export function comparison(
  cluster: Cluster | undefined,
  compare: (cluster: Cluster) => readonly ConfigDifference[],
): Pick<ImportReport, 'differences' | 'notCompared' | 'comparedInPart'> {
  if (cluster === undefined) return { differences: [], notCompared: 'the file has errors: correct them first' };

  const unknown = cluster.nodes
    .map(({ talos }) => minorOf(talos))
    .find((minor) => !isAtLeastMinor(NEWEST.minor, minor));
  const comparedInPart =
    unknown &&
    `Ichor does not know the defaults of Talos ${unknown}, so it cannot tell whether the configs keep their meaning. Check \`ichor plan\` before you apply.`;

  try {
    return { differences: compare(cluster), comparedInPart };
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    return { differences: [], notCompared: messageOf(reason) };
  }
}
