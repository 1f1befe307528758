/** Writes a new node into the text of a cluster file, behind the last one; every other character stays as its owner wrote it. */
import { Document, isCollection, isMap, isPair, isScalar, parseDocument, stringify, visit, type Node } from 'yaml';
import { IchorError } from '../base/errors.ts';

export interface NewNode {
  readonly name: string;
  /** The text after the name. */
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
  // A comment behind the last node is about that one.
  const lineEnd = text[end - 1] === '\n' ? end : text.indexOf('\n', end) + 1;
  const [before, after] = lineEnd === 0 ? [`${text}${newline}`, ''] : [text.slice(0, lineEnd), text.slice(lineEnd)];
  return `${before}${margin}${line}${newline}${after}`;
}

/** A value as YAML on one line. */
export function flowText(fields: unknown): string {
  const document = new Document(fields);
  visit(document, {
    Scalar(_key, scalar) {
      // Readers of YAML 1.1 take a bare MAC of digits for a number to the base of 60.
      if (typeof scalar.value === 'string' && scalar.value.includes(':')) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ collectionStyle: 'flow', lineWidth: 0 }).trim();
}

/** Of the last thing in it: a block's own end lies behind the comments that follow. */
function endOf(node: unknown): number | undefined {
  if (isPair(node)) return endOf(node.value ?? node.key);
  if (!isCollection(node) || node.flow === true || node.items.length === 0)
    return (node as Node | undefined)?.range?.[1];
  return endOf(node.items.at(-1));
}
