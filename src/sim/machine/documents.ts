/** The documents of a config's text, as plain values. */
import { LineCounter, parseAllDocuments } from 'yaml';
import { parseOfAnyTalos } from '../../talos/yaml/parse.ts';
import { plainValue } from '../../talos/yaml/plain.ts';

export interface ReadDocument {
  /** Null for an empty document. */
  readonly value: unknown;
  /** The 1-based line on which the content starts. */
  readonly line: number;
}

/** Uses the fast parser, and falls back to the `yaml` library on errors. That library has better messages but is six times slower. */
export function readDocuments(text: string): readonly ReadDocument[] {
  try {
    return parseOfAnyTalos(text).map((node) => ({ value: plainValue(node), line: node.at.line }));
  } catch {
    return readWithYamlLibrary(text);
  }
}

function readWithYamlLibrary(text: string): readonly ReadDocument[] {
  const lines = new LineCounter();
  return [...parseAllDocuments(text, { lineCounter: lines })].map((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw error;
    return { value: document.toJS() as unknown, line: lines.linePos(document.contents?.range?.[0] ?? 0).line };
  });
}
