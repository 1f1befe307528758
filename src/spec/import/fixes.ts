/** Marks findings in an imported cluster file with a `# Fix: …` comment above its line. */
import { isScalar, LineCounter, parseDocument, Scalar, visit } from 'yaml';
import type { Finding } from '../finding.ts';
import { renovateCommentsIn } from '../renovate.ts';

const WIDTH = 118;

/** Writes each finding once, even if it affects many nodes. */
export function withFixComments(text: string, findings: readonly Finding[], file: string): string {
  const places = commentLineFinder(text);
  // A Renovate comment works only directly above its value.
  const renovateLines = new Map(renovateCommentsIn(text).map(({ targetLine, line }) => [targetLine + 1, line + 1]));
  const comments = new Map<number, Set<string>>();

  for (const { message, hint, where } of findings) {
    if (where !== undefined && where.file !== file) continue;
    const place = places(where?.line ?? 1);
    const line = renovateLines.get(place) ?? place;
    const commentText = [message, ...(hint === undefined ? [] : [hint])].map(asSentence).join(' ');
    comments.set(line, (comments.get(line) ?? new Set()).add(commentText));
  }

  return text
    .split('\n')
    .flatMap((line, index) => {
      const margin = /^ */.exec(line)?.[0] ?? '';
      return [...[...(comments.get(index + 1) ?? [])].flatMap((comment) => wrapFixComment(comment, margin)), line];
    })
    .join('\n');
}

/** Maps a line inside a block scalar to the block's first line, because a comment inside would become part of the value. */
function commentLineFinder(text: string): (line: number) => number {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const blocks: { readonly first: number; readonly last: number }[] = [];
  visit(document, {
    Scalar: (_, node) => {
      if (!isScalar(node) || (node.type !== Scalar.BLOCK_LITERAL && node.type !== Scalar.BLOCK_FOLDED)) return;
      const [start = 0, end = 0] = node.range ?? [];
      blocks.push({ first: lineCounter.linePos(start).line, last: lineCounter.linePos(end).line });
    },
  });

  return (line) => blocks.find(({ first, last }) => line > first && line <= last)?.first ?? line;
}

function asSentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

function wrapFixComment(comment: string, margin: string): readonly string[] {
  const lines: string[] = [];
  let line = `${margin}# Fix:`;

  for (const word of comment.split(/\s+/)) {
    if (line.length + word.length < WIDTH) {
      line += ` ${word}`;
      continue;
    }
    lines.push(line);
    line = `${margin}#   ${word}`;
  }

  return [...lines, line];
}
