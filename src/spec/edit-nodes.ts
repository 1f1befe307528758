/** Appends a node to the text of a cluster file, preserving everything else. */
import { Document, isCollection, isMap, isPair, isScalar, parseDocument, stringify, visit, type Node } from 'yaml';
import { IchorError } from '../base/errors.ts';

export interface NewNode {
  readonly name: string;
  /** The node's keys and values. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export function addNode(text: string, { name, fields }: NewNode): string {
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const value = flowText(fields);
  const line = `${stringify(name).trim()}: ${value}`;
  const document = parseDocument(text);
  const nodes = document.get('nodes', true);
  if (nodes === undefined || (isScalar(nodes) && nodes.value === null && !document.has('nodes')))
    return `${text}${text === '' || text.endsWith('\n') ? '' : newline}nodes:${newline}  ${line}${newline}`;
  const last = isMap(nodes) && nodes.flow !== true ? nodes.items.at(-1) : undefined;
  const key = last !== undefined && isScalar(last.key) ? last.key.range?.[0] : undefined;
  const end = last === undefined ? undefined : endOf(last.value ?? last.key);
  if (key === undefined || end === undefined)
    throw new IchorError(
      'invalid-input',
      '`nodes:` is not a plain mapping in this file, so Ichor cannot add a node to it',
      {
        hint: `Write it by hand, below \`nodes:\`:  ${line}`,
      },
    );
  const margin = text.slice(text.lastIndexOf('\n', key - 1) + 1, key);
  // Insert after the end of the line, so that a trailing comment stays with the previous node.
  const lineEnd = text[end - 1] === '\n' ? end : text.indexOf('\n', end) + 1;
  const [before, after] = lineEnd === 0 ? [`${text}${newline}`, ''] : [text.slice(0, lineEnd), text.slice(lineEnd)];
  return `${before}${margin}${line}${newline}${after}`;
}

/** A value as YAML on one line. */
export function flowText(fields: unknown): string {
  const document = new Document(fields);
  visit(document, {
    Scalar(_key, scalar) {
      // YAML 1.1 parsers read an unquoted all-digit MAC as a base-60 number.
      if (typeof scalar.value === 'string' && scalar.value.includes(':')) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ collectionStyle: 'flow', lineWidth: 0 }).trim();
}

/** The end offset of the node's last value. A block's own range would include the comments after it. */
function endOf(node: unknown): number | undefined {
  if (isPair(node)) return endOf(node.value ?? node.key);
  if (!isCollection(node) || node.flow === true || node.items.length === 0)
    return (node as Node | undefined)?.range?.[1];
  return endOf(node.items.at(-1));
}
