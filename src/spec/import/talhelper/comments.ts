/** Extracts the comments of a `talconfig.yaml` with the paths they describe, so that the user's explanations survive the import. */
import { CST, isMap, isPair, isScalar, isSeq, Lexer, LineCounter, parseDocument, type Node } from 'yaml';
import { pathText } from '../../../talos/documents/finding.ts';
import { itemName, type Remark } from '../remarks.ts';

export interface FileComment extends Remark {
  /** The path of the commented value in talconfig.yaml, such as `nodes[0].patches[1]`. */
  readonly place: string;
}

/** The comment's lines, without its path in the old file. */
export function linesOf({ above, beside, below }: FileComment): Omit<Remark, 'path'> {
  return { above, below, ...(beside !== undefined && { beside }) };
}

interface CommentTarget {
  readonly line: number;
  readonly column: number;
  readonly path: readonly string[];
  readonly place: string;
}

interface CommentLine {
  readonly line: number;
  readonly column: number;
  readonly text: string;
  readonly isAlone: boolean;
}

export function commentsOf(text: string): readonly FileComment[] {
  const comments = commentLines(text);
  const subjects = findCommentTargets(text);
  const found = new Map<string, FileComment>();
  const add = (subject: CommentTarget | undefined, part: Partial<Remark>): void => {
    const { path, place } = subject ?? { path: [], place: '' };
    const before = found.get(place) ?? { path, place, above: [], below: [] };
    found.set(place, {
      ...before,
      ...part,
      above: [...before.above, ...(part.above ?? [])],
      below: [...before.below, ...(part.below ?? [])],
    });
  };

  for (const comment of comments) {
    if (/^#\s*yaml-language-server:/.test(comment.text)) continue;

    const next = subjects.find(({ line }) => line > comment.line);
    const before = subjects.filter(({ line }) => line < comment.line);
    if (!comment.isAlone) {
      const own = subjects.find(({ line }) => line === comment.line) ?? before.at(-1);
      add(own, own?.line === comment.line ? { beside: comment.text } : { below: [comment.text] });
      continue;
    }

    const sibling = siblingOf(before, comment.column);
    const isAfter = next === undefined || (next.column < comment.column && sibling !== undefined);
    add(isAfter ? (sibling ?? before.at(-1)) : next, isAfter ? { below: [comment.text] } : { above: [comment.text] });
  }

  return [...found.values()];
}

/** The preceding key or item in the comment's column, unless a less indented one lies between them. */
function siblingOf(before: readonly CommentTarget[], column: number): CommentTarget | undefined {
  const last = before.findLast((subject) => subject.column <= column);
  return last?.column === column ? last : undefined;
}

function commentLines(text: string): readonly CommentLine[] {
  const found: CommentLine[] = [];
  let offset = 0;
  let isContent = false;
  const lines = new LineCounter();
  for (let index = text.indexOf('\n'); index >= 0; index = text.indexOf('\n', index + 1)) lines.addNewLine(index + 1);
  lines.lineStarts.unshift(0);

  for (const token of new Lexer().lex(text)) {
    const type = CST.tokenType(token);
    // Lexer markers are not part of the text. The token after a scalar marker is always scalar content.
    const isMark = type === 'scalar' || type === 'doc-mode' || type === 'flow-error-end';

    if (type === 'comment' && !isContent) {
      const { line, col } = lines.linePos(offset);
      const before = text.slice(offset - col + 1, offset);
      found.push({ line, column: col, text: token.trimEnd(), isAlone: before.trim() === '' });
    }

    if (!isMark) offset += token.length;
    isContent = type === 'scalar';
  }

  return found;
}

/** All keys and list items in text order. On a shared line, the outermost comes first. */
function findCommentTargets(text: string): readonly CommentTarget[] {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { schema: 'failsafe', lineCounter, uniqueKeys: false, prettyErrors: false });
  const found: CommentTarget[] = [];
  const add = (offset: number, path: readonly string[], steps: readonly (string | number)[]): void => {
    const { line, col } = lineCounter.linePos(offset);
    found.push({ line, column: col, path, place: pathText(steps) });
  };
  const walk = (node: unknown, path: readonly string[], steps: readonly (string | number)[]): void => {
    if (isMap(node))
      for (const pair of node.items) {
        if (!isPair(pair) || !isScalar(pair.key)) continue;
        const key = String(pair.key.value);
        add(startOf(pair.key), [...path, key], [...steps, key]);
        walk(pair.value, [...path, key], [...steps, key]);
      }
    if (isSeq(node))
      for (const [index, item] of node.items.entries()) {
        if (!isMap(item) && !isSeq(item) && !isScalar(item)) continue;

        const name = itemName(item.toJSON());
        const start = startOf(item);
        const dash = text.lastIndexOf('-', start - 1);
        const isBlock = dash >= 0 && text.slice(dash + 1, start).trim() === '';
        add(isBlock ? dash : start, [...path, name], [...steps, index]);
        walk(item, [...path, name], [...steps, index]);
      }
  };
  walk(document.contents, [], []);

  return found;
}

function startOf(node: Node): number {
  return node.range?.[0] ?? 0;
}
