/** A machine config as its documents, for sending it back with a change: what is not changed keeps its very text. */
import { Document, parseAllDocuments } from 'yaml';
import { scalarsAsWritten } from '../../base/yaml-text.ts';
import { documentName } from '../../talos/config-values.ts';

export interface NamedDocument {
  /** `v1alpha1`, `Kind` or `Kind/name`. */
  readonly name: string;
  readonly document: Document;
}

/** Talos reads YAML 1.1, where `on` and `12:30` are no text: in what is added they are quoted. */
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
  // Long values stay on their line.
  return documents.map(({ document }) => document.toString({ lineWidth: 0, directives: false })).join('---\n');
}
