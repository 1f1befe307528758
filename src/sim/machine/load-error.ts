/**
 * Talos' error texts for configs that fail to load: unknown kinds, unknown keys and duplicate documents. Since 1.12 they name the document and
 * its line.
 */
import { isRecord } from '../../base/record.ts';
import { stringify } from 'yaml';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isBeyondTables, OLDEST, releaseWithTables } from '../../catalog/versions.ts';
import { documentTable } from '../../talos/documents/tables.ts';
import type { ConfigFinding } from '../../talos/documents/finding.ts';
import { hasNetworkDocuments, type TalosVersion } from '../versions.ts';
import { readDocuments } from './documents.ts';
import { at, textAt, type Tree } from './tree.ts';

export interface DocumentWithLine {
  readonly tree: Tree;
  readonly line: number;
  /** True if the document is a scalar or a list instead of a map. */
  readonly isNotMap: boolean;
}

/** Parses a config into documents with their line numbers. Throws the YAML library's error if the text is invalid. */
export function readDocumentsWithLines(text: string): readonly DocumentWithLine[] {
  return readDocuments(text)
    .filter(({ value }) => value !== null)
    .map(({ value, line }) =>
      isRecord(value) ? { tree: value, line, isNotMap: false } : { tree: {}, line, isNotMap: true },
    );
}

export function findLoadError(documents: readonly DocumentWithLine[], version: TalosVersion): string | undefined {
  if (documents.length === 0) return 'config not found';

  const other = documents.find((document) => document.isNotMap);
  if (other !== undefined)
    return hasNetworkDocuments(version)
      ? `expected a YAML document at line ${other.line}`
      : 'recovered: expected a mapping node';

  const problem = documents.find((document) => documentError(document.tree, version) !== undefined);
  if (problem !== undefined) return withDocumentPrefix(problem, documentError(problem.tree, version) ?? '', version);

  return duplicateError(documents, version);
}

/** Rewrites a validation finding as Talos' own error text, if that text is known. */
export function loadErrorText(text: string, finding: ConfigFinding, version: TalosVersion): string {
  if (!finding.message.includes('has no key') || finding.path.length === 0) return finding.message;

  const documents = readDocumentsWithLines(text);
  const kind = finding.document?.kind === 'v1alpha1' ? undefined : finding.document?.kind;
  const found = documents.find(
    ({ tree }) =>
      textAt(tree, 'kind') === kind && (kind === undefined || (textAt(tree, 'name') ?? '') === finding.document?.name),
  );
  if (found === undefined) return finding.message;

  const value = finding.path.reduce<unknown>((inner, key) => at(inner, String(key)), found.tree);
  const nested = finding.path.reduceRight<unknown>((inner, key) => ({ [String(key)]: inner }), value);
  return withDocumentPrefix(found, unknownKeys(nested), version);
}

function unknownKeys(nested: unknown): string {
  return `unknown keys found during decoding:\n${stringify(nested, { indent: 4, lineWidth: 0 })}`;
}

function withDocumentPrefix({ tree, line }: DocumentWithLine, message: string, version: TalosVersion): string {
  return hasNetworkDocuments(version)
    ? `error decoding document ${documentId(tree)} (line ${line}): ${message}`
    : message;
}

/** Identifies a document as `apiVersion/kind/name`. The legacy document has no kind, and counts as kind v1alpha1. */
function documentId(tree: Tree): string {
  const kind = textAt(tree, 'kind');
  return kind === undefined
    ? '/v1alpha1/'
    : `${textAt(tree, 'apiVersion') ?? ''}/${kind}/${textAt(tree, 'name') ?? ''}`;
}

const LEGACY_KEYS = ['version', 'debug', 'persist', 'machine', 'cluster'];

function documentError(document: Tree, version: TalosVersion): string | undefined {
  const kind = textAt(document, 'kind');
  if (kind === undefined) {
    if (at(document, 'machine') === undefined && at(document, 'cluster') === undefined) return 'missing kind';
    const unknown = Object.keys(document).filter((key) => !LEGACY_KEYS.includes(key));
    return unknown.length === 0
      ? undefined
      : unknownKeys(Object.fromEntries(unknown.map((key) => [key, document[key]])));
  }

  const isKnown = isAtLeastMinor(version.text, OLDEST.minor) && !isBeyondTables(version.text);
  // A Talos version newer than Ichor's document tables may have kinds that the tables do not list.
  if (!isKnown || documentTable(releaseWithTables(version.text).minor).kinds.has(kind)) return undefined;

  return `"${kind}" "${textAt(document, 'apiVersion') ?? ''}": not registered`;
}

function duplicateError(documents: readonly DocumentWithLine[], version: TalosVersion): string | undefined {
  const seen = new Set<string>();
  for (const { tree, line } of documents) {
    const id = documentId(tree);
    if (seen.has(id))
      return `duplicate document ${id} is not allowed${hasNetworkDocuments(version) ? ` (line ${line})` : ''}`;
    seen.add(id);
  }

  return undefined;
}
