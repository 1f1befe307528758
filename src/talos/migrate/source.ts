/** Removes fields from YAML text while preserving the user's comments, quotes and spacing. */
import { isMap } from 'yaml';
import type { Document, Node, Pair, ParsedNode, YAMLMap } from 'yaml';

export interface FoundPair {
  readonly pair: Pair<ParsedNode, ParsedNode | null>;
  readonly parents: readonly YAMLMap<ParsedNode, ParsedNode | null>[];
}

/** Finds the key-value pair at `path` in nested maps. */
export function findPair(document: Document.Parsed, path: readonly string[]): FoundPair | undefined {
  const parents: YAMLMap<ParsedNode, ParsedNode | null>[] = [];
  let current: ParsedNode | null = document.contents;
  let pair: FoundPair['pair'] | undefined;

  for (const step of path) {
    if (!isMap(current)) return undefined;
    parents.push(current);
    pair = current.items.find((item) => keyText(item) === step);
    if (pair === undefined) return undefined;
    current = pair.value;
  }

  return pair === undefined ? undefined : { pair, parents };
}

function keyText({ key }: Pair<ParsedNode, ParsedNode | null>): string {
  return 'value' in key ? String(key.value) : '';
}

/** The comment lines directly above a key and on its own line, without `#`. */
export function leadingComment(source: string, pair: FoundPair['pair']): string | undefined {
  const lines = source.slice(0, pair.key.range[0]).split('\n');
  const indent = lines.pop() ?? '';
  if (indent.trim() !== '') return undefined;

  const comments: string[] = [];
  for (let line = lines.pop(); line !== undefined && line.startsWith(`${indent}#`); line = lines.pop())
    comments.unshift(line.trim().slice(1));
  return comments.length === 0 ? undefined : comments.join('\n');
}

/** Removes the pairs, and any maps left empty. If a pair is in a flow map, the document is reformatted, which keeps comments but not spacing. */
export function withoutPairs(source: string, document: Document.Parsed, found: readonly FoundPair[]): string {
  if (found.some(({ parents }) => parents.some((parent) => parent.flow === true))) {
    for (const one of found) removeFromTree(one);
    return document.toString({ lineWidth: 0, indent: indentOf(source), flowCollectionPadding: false });
  }

  const gone = withEmptiedParents(found);
  const outermost = new Set(found.map((one) => pairWithAncestors(one).find((pair) => gone.has(pair)) ?? one.pair));
  const removals = [...outermost].map((pair) => pairLineRange(source, pair));
  let text = source;
  for (const [start, end] of removals.toSorted(([left], [right]) => right - left))
    text = text.slice(0, start) + text.slice(end);

  return text.replace(/\n\n+$/, '\n');
}

/** The given pairs, plus the parents that their removal leaves empty. */
export function withEmptiedParents(found: readonly FoundPair[]): ReadonlySet<FoundPair['pair']> {
  const gone = new Set(found.map(({ pair }) => pair));
  const chains = found.map(pairWithAncestors);

  for (let before = -1; before !== gone.size;) {
    before = gone.size;
    for (const holder of chains.flat()) {
      if (isMap(holder.value) && holder.value.items.every((item) => gone.has(item))) gone.add(holder);
    }
  }

  return gone;
}

/** The pair's ancestors, outermost first, followed by the pair itself. */
export function pairWithAncestors({ pair, parents }: FoundPair): readonly FoundPair['pair'][] {
  const holders = parents
    .slice(1)
    .flatMap((map, index) => parents[index]?.items.filter((item) => item.value === map) ?? []);
  return [...holders, pair];
}

/** The indent that the text itself uses. */
export function indentOf(source: string): number {
  const first = /^( +)[^\s#-]/m.exec(source)?.[1]?.length ?? 2;
  return Math.min(Math.max(first, 1), 8);
}

function removeFromTree({ pair, parents }: FoundPair): void {
  let child = pair;
  for (const parent of parents.toReversed()) {
    parent.items = parent.items.filter((item) => item !== child);
    if (parent.items.length > 0) return;
    const holder = parents[parents.indexOf(parent) - 1]?.items.find((item) => item.value === parent);
    if (holder === undefined) return;
    child = holder;
  }
}

/** The pair's text range, from the first comment line above the key to the end of the value's last line. */
function pairLineRange(source: string, pair: FoundPair['pair']): readonly [start: number, end: number] {
  let start = source.lastIndexOf('\n', pair.key.range[0] - 1) + 1;
  const indent = source.slice(start, pair.key.range[0]);

  for (
    let above = previousLineStart(source, start);
    above !== undefined && source.startsWith(`${indent}#`, above);
    above = previousLineStart(source, start)
  )
    start = above;

  return [start, lineEndAfter(source, endOf(source, pair), indent)];
}

/**
 * The offset after the value, or after the key if the value is empty. The parser's range for a trailing empty value extends into the next
 * line.
 */
function endOf(source: string, pair: FoundPair['pair']): number {
  const value: Node | null = pair.value;
  const [from, to] = value?.range ?? [0, 0];
  const written = source.slice(from, to).trimEnd();
  return written === '' ? pair.key.range[1] : from + written.length;
}

/** The end of the line, extended over following comments that are indented deeper than the key. */
function lineEndAfter(source: string, position: number, indent: string): number {
  let end = source.indexOf('\n', position) + 1;
  while (end > 0 && new RegExp(`${indent} +#`, 'y').test(source.slice(end))) end = source.indexOf('\n', end) + 1;
  return end === 0 ? source.length : end;
}

function previousLineStart(source: string, start: number): number | undefined {
  return start === 0 ? undefined : source.lastIndexOf('\n', start - 2) + 1;
}
