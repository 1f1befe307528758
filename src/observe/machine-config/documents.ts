/** Parses a machine config into editable documents. Unchanged values keep their exact text when written back. */
import { Document, parseAllDocuments } from 'yaml';
import { scalarsAsWritten } from '../../base/yaml-text.ts';
import { documentName } from '../../talos/config-values.ts';

export interface NamedDocument {
  /** `v1alpha1`, `Kind` or `Kind/name`. */
  readonly name: string;
  readonly document: Document;
}

/** Quotes added strings such as `on` and `12:30`, which Talos' YAML 1.1 would parse as other types. */
const OPTIONS = { compat: 'yaml-1.1', customTags: scalarsAsWritten } as const;

export function readDocuments(config: string): readonly NamedDocument[] {
  const documents = parseAllDocuments(config, OPTIONS);
  if ('empty' in documents) return [];
  return documents
    .filter((document) => document.contents !== null)
    .map((document) => ({ name: documentName(document.toJS()), document }));
}

export function newDocument(value: unknown): NamedDocument {
  return { name: documentName(value), document: new Document(value, OPTIONS) };
}

export function writeDocuments(documents: readonly NamedDocument[]): string {
  // Do not wrap long values.
  return documents.map(({ document }) => document.toString({ lineWidth: 0, directives: false })).join('---\n');
}
