/** Appends a node to the text of a cluster file, preserving everything else. */
import { Document, isCollection, isMap, isPair, isScalar, parseDocument, stringify, visit, type Node } from 'yaml';
import { IchorError } from '../base/errors.ts';

export interface NewNode {
  readonly name: string;
  /** The node's keys and values. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Comment lines for the end of its entry, without `#`. */
  readonly comments?: readonly string[];
}

const MAX_LINE_LENGTH = 120;

/** Writes the node on one line if the last node is written so and it fits, and otherwise as a block. */
export function addNode(text: string, node: NewNode): string {
  const { name, fields, comments = [] } = node;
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
  const isAfterBlock = isMap(last?.value) && last.value.flow !== true;
  const isOneLine = !isAfterBlock && comments.length === 0 && margin.length + line.length <= MAX_LINE_LENGTH;
  const entry = (isOneLine ? [line] : nodeBlock(node)).map((one) => `${margin}${one}${newline}`).join('');
  const ended = text.endsWith('\n') ? text : `${text}${newline}`;
  const at = endOfEntry(ended, end, margin);

  return `${ended.slice(0, at)}${entry}${ended.slice(at)}`;
}

/** The offset after an entry's last line. A comment on that line, or indented below it, belongs to the entry. */
function endOfEntry(text: string, valueEnd: number, margin: string): number {
  const lineEnd = text.indexOf('\n', valueEnd - 1) + 1;
  const [comments = ''] = new RegExp(`^(?: {${margin.length + 1},}#.*\\r?\\n)*`).exec(text.slice(lineEnd)) ?? [];
  return lineEnd + comments.length;
}

export function nodeBlock({ name, fields, comments = [] }: NewNode): readonly string[] {
  const body = [...fieldLines(fields), ...comments.map((comment) => `# ${comment}`)];
  return [`${flowText(name)}:`, ...body.map((line) => `  ${line}`)];
}

/** One line for each key. */
export function fieldLines(fields: NewNode['fields']): readonly string[] {
  return Object.entries(fields).map(([key, value]) => `${key}: ${flowText(value).replace(/^\[ (.*) \]$/, '[$1]')}`);
}

/** A value as YAML on one line. */
function flowText(fields: unknown): string {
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
