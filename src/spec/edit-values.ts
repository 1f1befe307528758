/** Sets single values in the text of a cluster file. Every other character stays, including comments and quotes. */
import { LineCounter, isMap, isNode, isScalar, parseDocument, visit, type Node } from 'yaml';
import { IchorError, type SourcePosition } from '../base/errors.ts';

export interface ValueChange {
  /** The position of the value, or of its nearest ancestor in the file. */
  readonly where: SourcePosition;
  /** The keys to add under that position. They replace a short form such as `true` or `cilium`. */
  readonly keys: readonly string[];
  /** The new value. It must be valid YAML without quotes. */
  readonly value: string;
}

export function editValues(text: string, changes: readonly ValueChange[]): string {
  const lineCounter = new LineCounter();
  const values = new Map<string, Node>();
  visit(parseDocument(text, { lineCounter }), {
    Pair(_, { key, value }) {
      // The loader reports a map at the position of its key.
      const start = isMap(value) ? key : value;
      if (!isNode(value) || !isNode(start) || !start.range) return;
      const { line, col } = lineCounter.linePos(start.range[0]);
      values.set(`${line}:${col}`, value);
    },
  });
  const edits = changes.map((change) =>
    editOf(text, values.get(`${change.where.line}:${change.where.column}`), change),
  );
  let edited = text;

  // Apply edits from the end, so that earlier offsets stay valid.
  for (const { from, to, newText } of edits.toSorted((left, right) => right.from - left.from))
    edited = edited.slice(0, from) + newText + edited.slice(to);
  return edited;
}

interface Edit {
  readonly from: number;
  readonly to: number;
  readonly newText: string;
}

function editOf(text: string, node: Node | undefined, { where, keys, value }: ValueChange): Edit {
  const [from = 0, to = 0] = node?.range ?? [];
  const [key, ...inner] = keys;
  if (isMap(node) && key !== undefined && node.items.length > 0) {
    const entry = `${key}: ${nestedFlowMap(inner, value)}`;
    if (node.flow === true) return { from: from + 1, to: from + 1, newText: ` ${entry},` };

    // Insert directly below the parent key, so that no comment is separated from its entry.
    const at = from - (/(?:\r?\n[ \t]*(?:#.*)?)+$/.exec(text.slice(0, from))?.[0].length ?? 0);
    return {
      from: at,
      to: at,
      newText: `${text.includes('\r\n') ? '\r\n' : '\n'}${text.slice(text.lastIndexOf('\n', from) + 1, from)}${entry}`,
    };
  }

  if (node === undefined || (key !== undefined && !isScalar(node) && !isMap(node)))
    throw new IchorError('invalid-input', `Ichor cannot write ${value} at this position`, {
      where,
      hint: 'Nothing was written. Write it by hand.',
    });

  const quote = key === undefined ? (/^["']/.exec(text.slice(from, to))?.[0] ?? '') : '';
  return { from, to, newText: `${quote}${nestedFlowMap(keys, value)}${quote}` };
}

function nestedFlowMap([key, ...inner]: readonly string[], value: string): string {
  return key === undefined ? value : `{ ${key}: ${nestedFlowMap(inner, value)} }`;
}
