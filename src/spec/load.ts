/**
 * Reads the cluster file and its layers, validates it, builds the model and lints it. All problems are reported together, each with a position
 * and code frame. The only I/O is `readFile`.
 */
import type { SourcePosition } from '../base/errors.ts';
import { invisibleCharacters } from '../base/yaml-mistakes.ts';
import type { RuleId } from '../reference/rules/rules.ts';
import { markAccepted } from './accept.ts';
import { assembleCluster } from './assemble.ts';
import { maskedLayer, maskedPatch } from './excerpt.ts';
import type { Finding } from './finding.ts';
import { withMistakesCorrected, dropFollowOnFindings } from './follow-on.ts';
import { codeFrame } from './frame.ts';
import { readLayers, resolveNodes, type ReadFile } from './layers.ts';
import type { Cluster } from './model.ts';
import { documentSchema, type DocumentInput } from './schema/document.ts';
import { findingsOf, type PlacedFinding } from './schema/issues.ts';
import { plainValue, type MapTree, type Path } from './tree.ts';

export interface LoadOptions {
  readonly path: string;
  /** Returns a file's text, or undefined if the file does not exist. */
  readonly readFile: ReadFile;
}

export interface LoadResult {
  /** Present if the whole file could be read. `findings` may still contain lint errors, so check `hasErrors` before acting. */
  readonly cluster?: Cluster;
  /** The cluster built from only the valid values in the cluster file. Use it for further checks, never to change machines. */
  readonly understood?: Cluster;
  readonly findings: readonly Finding[];
  /** Sorts further findings about this file by position, removes duplicates and adds code frames. */
  readonly framed: (findings: readonly Finding[]) => readonly Finding[];
}

export async function loadCluster(options: LoadOptions): Promise<LoadResult> {
  const sources = new Map<string, string>();
  const readFile = recordingReader(options.readFile, sources);
  const layers = readLayers(options.path, readFile);
  const excerptSource = maskingReader(sources, new Set(sources.keys()));
  const found: Finding[] = [...layers.findings];
  if (layers.tree === undefined) {
    const inOrder = (findings: readonly Finding[]): readonly Finding[] => framed(findings, sources, excerptSource);
    return { findings: inOrder(found), framed: inOrder };
  }

  // When a base file could not be read, its values are unknown, not missing.
  const isWholeFile = !hasErrors(layers.findings);
  const checked = checkDocument(layers.tree).issues.filter(
    ({ finding }) => isWholeFile || finding.rule !== 'missing-key',
  );
  const correctedTree = withMistakesCorrected(layers.tree, checked);

  // Validate again, because a misspelt key can hide an invalid value. Keys missing now were removed as invalid and are already reported.
  const hiddenBefore =
    checked.length === 0
      ? []
      : checkDocument(
          correctedTree,
          checked.flatMap(({ suggestedPath }) => (suggestedPath ? [suggestedPath] : [])),
        ).issues.filter(({ finding }) => finding.rule !== 'missing-key');
  const mistakes = [...checked, ...hiddenBefore];
  found.push(...mistakes.map(({ finding }) => finding));
  const readable = withMistakesCorrected(correctedTree, hiddenBefore);
  const assembled = await makeCluster(
    { ...options, readRecorded: readFile, sources },
    readable,
    reportedPaths(mistakes),
  );
  if (isWholeFile) found.push(...assembled.findings);
  const isWhole = !hasErrors(found);

  if (assembled.cluster !== undefined) {
    const { lintCluster } = await import('./lint/registry.ts');
    found.push(...lintCluster(assembled.cluster));
  }

  const hidden = mistakes.flatMap(({ hiddenFrom }) => hiddenFrom ?? []);
  const inOrder = (findings: readonly Finding[]): readonly Finding[] =>
    framed(
      dropFollowOnFindings(markAccepted(assembled.cluster ?? {}, findings), {
        mistakes,
        classless: assembled.classless,
      }),
      sources,
      excerptSource,
      hidden,
    );
  found.push(...invisibleCharacterFindings(sources, found));

  return {
    cluster: isWhole && assembled.cluster ? assembled.cluster : undefined,
    understood: assembled.cluster,
    findings: inOrder(found),
    framed: inOrder,
  };
}

export function hasErrors(findings: readonly Pick<Finding, 'severity'>[]): boolean {
  return findings.some(({ severity }) => severity === 'error');
}

/** Keeps the text of every file that is read, for the code frames. */
function recordingReader(readFile: ReadFile, sources: Map<string, string>): ReadFile {
  return (path) => {
    const text = readFile(path);
    if (text !== undefined) sources.set(path, text);
    return text;
  };
}

/** The text of a file as an excerpt may show it. */
type ExcerptSource = (file: string, showsValues: boolean) => string | undefined;

/** Any file that is read after the `layers` is a patch. */
function maskingReader(sources: ReadonlyMap<string, string>, layers: ReadonlySet<string>): ExcerptSource {
  const known = new Map<string, string>();

  return (file, showsValues) => {
    const text = sources.get(file);
    if (text === undefined) return undefined;

    const key = `${showsValues} ${file}`;
    const masked = known.get(key) ?? (layers.has(file) ? maskedLayer : maskedPatch)(text, showsValues);
    known.set(key, masked);
    return masked;
  };
}

interface CheckedDocument {
  /** The validated document. Absent if schema validation found issues. */
  readonly document?: DocumentInput;
  readonly issues: readonly PlacedFinding[];
}

function checkDocument(tree: MapTree, guessedPaths?: readonly Path[]): CheckedDocument {
  const result = documentSchema.safeParse(plainValue(tree), { jitless: true });
  if (result.success) return { document: result.data, issues: [] };
  return { issues: findingsOf(documentSchema, tree, result.error.issues, guessedPaths) };
}

/** An invisible character is an error if its line has another error, which it probably caused. Otherwise it may be intended. */
function invisibleCharacterFindings(
  sources: ReadonlyMap<string, string>,
  found: readonly Finding[],
): readonly Finding[] {
  const wrongLines = new Set(
    found.flatMap(({ severity, where }) => (severity === 'error' && where ? [`${where.file}\0${where.line}`] : [])),
  );
  return [...sources].flatMap(([file, text]) =>
    invisibleCharacters(text).map(({ line, column, message, hint }): Finding => ({
      severity: wrongLines.has(`${file}\0${line}`) ? 'error' : 'warning',
      rule: 'invisible-character',
      message,
      hint,
      where: { file, line, column },
    })),
  );
}

/** The paths already reported: invalid values, and the intended names of misspelt keys. */
function reportedPaths(checked: readonly PlacedFinding[]): ReadonlySet<string> {
  return new Set(
    checked
      .flatMap(({ path, suggestedPath }) => (suggestedPath === undefined ? [path] : [path, suggestedPath]))
      .map((path) => path.join('\0')),
  );
}

/** Returns no cluster if a required value was removed as invalid, which is already reported. */
async function makeCluster(
  options: LoadOptions & { readonly readRecorded: ReadFile; readonly sources: ReadonlyMap<string, string> },
  tree: MapTree,
  leftOut: ReadonlySet<string>,
): Promise<{
  readonly cluster?: Cluster;
  readonly classless: ReadonlySet<string>;
  readonly findings: readonly Finding[];
}> {
  const resolved = resolveNodes(tree);
  const { document, issues } = await checkDocument(resolved.tree);
  if (document === undefined) {
    return {
      classless: resolved.classless,
      findings: [
        ...resolved.findings,
        ...issues.filter(({ path }) => !leftOut.has(path.join('\0'))).map(({ finding }) => finding),
      ],
    };
  }

  const assembled = assembleCluster({
    file: options.path,
    document,
    tree: resolved.tree,
    classes: resolved.classes,
    loadBalancerNodes: resolved.loadBalancerNodes,
    readFile: options.readRecorded,
    readThirdPartyFile: options.readFile,
  });

  return {
    cluster: { ...assembled.cluster, filesRead: () => [...options.sources.keys()] },
    classless: resolved.classless,
    findings: [...resolved.findings, ...assembled.findings],
  };
}

/** Sorts findings by position, removes duplicates and adds code frames. */
function framed(
  found: readonly Finding[],
  sources: ReadonlyMap<string, string>,
  excerptSource: ExcerptSource,
  hidden: readonly SourcePosition[] = [],
): readonly Finding[] {
  const seen = new Set<string>();
  const unique = found.filter((finding) => {
    const key = JSON.stringify([finding.rule, finding.where, finding.message, finding.accepted && finding.node]);
    return !seen.has(key) && seen.add(key);
  });
  const files = [...sources.keys()];
  const secrets = [...hidden, ...unique.flatMap(({ rule, where }) => (where && isSecretRule(rule) ? [where] : []))];

  // The table cannot judge the value of a key that Talos does not know, which may be a misspelt or misplaced secret.
  const uncertain = new Set(unique.flatMap(({ rule, where }) => (rule === 'patch-unknown-key' ? where?.file : [])));

  return unique
    .toSorted((left, right) => comparePlaces(files, left, right))
    .map((finding) => {
      const text = finding.where && excerptSource(finding.where.file, !uncertain.has(finding.where.file));
      const frame =
        finding.where === undefined || text === undefined
          ? undefined
          : codeFrame(
              text,
              finding.where,
              secrets.filter(({ file }) => file === finding.where?.file),
            );

      return frame === undefined ? finding : { ...finding, frame };
    });
}

/** True for rules that report a secret. The secret must be masked, even in the code frames of nearby findings. */
function isSecretRule(rule: RuleId): boolean {
  return ['secret-as-text', 'secret-in-patch', 'secret-in-values'].includes(rule);
}

function comparePlaces(files: readonly string[], left: Finding, right: Finding): number {
  if (left.where === undefined || right.where === undefined)
    return Number(left.where === undefined) - Number(right.where === undefined);
  return (
    files.indexOf(left.where.file) - files.indexOf(right.where.file) ||
    left.where.line - right.where.line ||
    left.where.column - right.where.column
  );
}
