/** Adds an entry to a user's YAML file while keeping its comments, unknown keys and indentation. */
import { isMap, parseDocument, type Document } from 'yaml';
import { IchorError } from '../base/errors.ts';
import { readYaml } from './yaml-source.ts';

/** Parses the YAML file to merge into. An empty or missing file is treated as an empty map. */
export function openForMerge(text: string | undefined, file: string): Document.Parsed {
  if (text !== undefined && text.trim() !== '') {
    const { document } = readYaml(text, file);
    if (isMap(document.contents)) return document;
    if (document.contents !== null)
      throw new IchorError('invalid-input', `${file} is not a YAML map`, {
        hint: 'Choose another path, or move this file away.',
      });
  }
  return parseDocument('{}');
}

export function renderMerged(document: Document.Parsed, text: string | undefined, indent: number): string {
  if (isMap(document.contents)) document.contents.flow = false;
  const found = /^( +)(?=[^\s#-])/m.exec(text ?? '')?.[1]?.length ?? indent;
  const isSequenceIndented =
    text === undefined || text.trim() === ''
      ? indent === 4
      : /^[^\s#][^\n]*:[ \t]*\n +- /m.test(text) || !/^- /m.test(text);

  return document.toString({
    indent: Math.max(1, found),
    indentSeq: isSequenceIndented,
    lineWidth: 0,
    flowCollectionPadding: false,
  });
}
