/** Parses YAML into a tree that records each value's source position and layer. */
import { LineCounter, isAlias, isCollection, isMap, isNode, isPair, isScalar, isSeq, stringify, visit } from 'yaml';
import type { Document, Node, Pair, YAMLMap, YAMLSeq } from 'yaml';
import type { SourcePosition } from '../base/errors.ts';
import { describeYamlError, type Mistake } from '../base/yaml-mistakes.ts';
import { OCTAL, plainYaml, readYamlDocument, sizeMistake } from '../base/yaml-text.ts';
import { findLostValue } from '../base/yaml-lost-values.ts';
import { byRule } from '../reference/rules/rules.ts';
import type { Finding } from './finding.ts';
import type { Layer, Origin, WrittenPatch } from './model.ts';
import { otherFile } from './other-file.ts';
import {
  isPatchList,
  layerOf,
  type Entry,
  type MapTree,
  type Path,
  type ScalarTree,
  type ScalarValue,
  type Tree,
} from './tree.ts';

export interface ParsedFile {
  /** Absent if the file is not a YAML mapping. */
  readonly tree?: MapTree;
  readonly findings: readonly Finding[];
}

interface ParseContext {
  readonly file: string;
  readonly text: string;
  readonly lines: LineCounter;
  readonly document: Document;
  readonly outer: Layer;
}

/** `outer` is the layer of everything in the file outside of `classes` and `nodes`. */
export function parseTree(file: string, text: string, outer: Layer): ParsedFile {
  const tooLarge = sizeMistake(text);
  if (tooLarge !== undefined) {
    const where = { file, line: 1, column: 1 };
    return { findings: [{ ...byRule('yaml-syntax'), ...tooLarge, message: `${file} ${tooLarge.message}`, where }] };
  }

  const lines = new LineCounter();
  const document = readYamlDocument(text, {
    lineCounter: lines,
    merge: true,
    prettyErrors: false,
    customTags: (tags) => [OCTAL, ...tags],
  });
  const other =
    isMap(document.contents) && document.has('ichor') && !document.has('trustdinfo')
      ? undefined
      : otherFile(file, text);
  if (other !== undefined && other.kind !== 'cluster') {
    const message = `${file} is ${other.what}, not a cluster file`;
    const where = { file, line: 1, column: 1 };
    return { findings: [{ ...byRule('other-file'), message, hint: other.hint, where }] };
  }

  const parseContext: ParseContext = { file, text, lines, document, outer };
  const findings: Finding[] = [];
  const broken = document.errors.filter((error) => error.code !== 'DUPLICATE_KEY');
  const [first] = broken;

  // Errors after the first are most often caused by the first.
  if (first !== undefined) return { findings: [syntaxFinding(parseContext, first)] };

  for (const error of document.errors) findings.push(syntaxFinding(parseContext, error));
  const lost = findLostValue(text, document);
  if (lost !== undefined) return { findings: [mistakeFinding(file, lost)] };

  const root = document.contents;
  if (!isMap(root)) {
    const message =
      root === null
        ? `${file} is empty`
        : `${file} is not a cluster file: expected keys such as \`name:\` and \`nodes:\``;
    const hint = 'Create a cluster file with `ichor init`, then edit it.';
    findings.push({ ...byRule('yaml-syntax'), message, hint, where: { file, line: 1, column: 1 } });

    return { findings };
  }

  return { tree: mapTree(parseContext, root, []), findings };
}

function syntaxFinding(
  parseContext: ParseContext,
  error: { readonly code: string; readonly message: string; readonly pos: readonly number[] },
): Finding {
  const where = positionOf(parseContext, error.pos[0] ?? 0);
  const rule = error.code === 'DUPLICATE_KEY' ? 'duplicate-key' : 'yaml-syntax';
  if (error.code === 'DUPLICATE_KEY') {
    const message = 'this key appears twice in the same map, but only one value can apply';
    return { severity: 'error', rule, message, where };
  }

  if (error.code === 'MULTIPLE_DOCS') {
    const message = 'a cluster file is one YAML document, and a second one begins here';
    const hint =
      'Use one file per cluster, with a shared base file (`extends`). Talos documents belong under `patches`.';
    return { severity: 'error', rule, message, hint, where };
  }

  return mistakeFinding(where.file, describeYamlError(parseContext.text, error));
}

function mistakeFinding(file: string, { line, column, message, hint }: Mistake): Finding {
  return { ...byRule('yaml-syntax'), message, hint, where: { file, line, column } };
}

function positionOf({ file, lines }: ParseContext, offset: number): SourcePosition {
  return positionIn(file, lines, offset);
}

function positionIn(file: string, lines: LineCounter, offset: number): SourcePosition {
  const { line, col } = lines.linePos(offset);
  return { file, line: Math.max(line, 1), column: Math.max(col, 1) };
}

function originAt(parseContext: ParseContext, node: Node, path: Path): Origin {
  return { layer: layerOf(parseContext.outer, path), where: positionOf(parseContext, node.range?.[0] ?? 0) };
}

function treeOf(parseContext: ParseContext, node: unknown, path: Path): Tree {
  if (isAlias(node)) {
    const target = node.resolve(parseContext.document);
    return target === undefined ? nullAt(parseContext, node, path) : treeOf(parseContext, target, path);
  }

  if (isMap(node)) return mapTree(parseContext, node, path);
  if (isSeq(node)) {
    const items = isPatchList(path)
      ? node.items.map((item) => patchTree(parseContext, item, path))
      : node.items.map((item, index) => treeOf(parseContext, item, [...path, index]));
    return { kind: 'list', items, origin: originAt(parseContext, node, path) };
  }

  if (isScalar(node))
    return { kind: 'scalar', value: scalarOf(node.value), origin: originAt(parseContext, node, path) };

  return { kind: 'scalar', value: null, origin: { layer: layerOf(parseContext.outer, path) } };
}

function nullAt(parseContext: ParseContext, node: Node, path: Path): ScalarTree {
  return { kind: 'scalar', value: null, origin: originAt(parseContext, node, path) };
}

function scalarOf(value: unknown): ScalarValue {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean')
    return value;
  return String(value);
}

function mapTree(parseContext: ParseContext, map: YAMLMap, path: Path): MapTree {
  const entries = new Map<string, Entry>();
  const inherited = new Map<string, Entry>();

  for (const pair of map.items) {
    const key = keyOf(pair);
    if (key === '<<') {
      for (const [name, entry] of mergedIn(parseContext, pair, path)) inherited.set(name, entry);
      continue;
    }

    const childPath = [...path, key];
    const keyWhere = positionOf(parseContext, isScalar(pair.key) ? (pair.key.range?.[0] ?? 0) : (map.range?.[0] ?? 0));
    const value = treeOf(parseContext, pair.value, childPath);
    const placed =
      value.origin.where === undefined ? { ...value, origin: { ...value.origin, where: keyWhere } } : value;
    entries.set(key, { keyWhere, value: placed });
  }

  return { kind: 'map', entries: new Map([...inherited, ...entries]), origin: originAt(parseContext, map, path) };
}

function keyOf(pair: Pair): string {
  if (isScalar(pair.key)) return typeof pair.key.value === 'symbol' ? '<<' : String(pair.key.value);
  return String(pair.key);
}

/** Returns the entries that YAML's `<<: *anchor` merges in. Explicit keys override them. */
function mergedIn(parseContext: ParseContext, pair: Pair, path: Path): ReadonlyMap<string, Entry> {
  const value = treeOf(parseContext, pair.value, path);
  const maps = value.kind === 'list' ? value.items.toReversed() : [value];
  const entries = new Map<string, Entry>();

  for (const map of maps) {
    if (map.kind === 'map') for (const [key, entry] of map.entries) entries.set(key, entry);
  }

  return entries;
}

/**
 * Keeps a patch as its original text. Talos has its own YAML rules (`0644` is octal there, but decimal in YAML 1.2), so the text must not
 * pass through our parser. The exception is a patch with aliases: it is re-serialised, because the aliases point outside the patch.
 */
function patchTree(parseContext: ParseContext, entry: unknown, path: Path): Tree {
  const item = isAlias(entry) ? (entry.resolve(parseContext.document) ?? entry) : entry;

  if (isScalar(item) && typeof item.value === 'string') {
    const isBlock = item.type === 'BLOCK_LITERAL' || item.type === 'BLOCK_FOLDED';
    const origin = originAt(parseContext, item, path);

    return {
      kind: 'scalar',
      value: item.value,
      origin: isBlock ? { ...origin, where: blockStart(parseContext, item.range?.[0] ?? 0) } : origin,
    };
  }

  if (!isMap(item) && !isSeq(item)) return treeOf(parseContext, item, path);

  const start = item.range?.[0] ?? 0;
  const source = parseContext.text.slice(start, item.range?.[1] ?? start);
  const origin = originAt(parseContext, item, path);
  if (source.includes('*') && hasAlias(item))
    return { kind: 'scalar', value: stringify(plainYaml(parseContext.document, item), { compat: 'yaml-1.1' }), origin };

  const value = dedent(source, parseContext.lines.linePos(start).col - 1);
  return { kind: 'scalar', value, origin, written: writtenPatch(parseContext, item) };
}

function hasAlias(node: Node): boolean {
  let isFound = false;
  visit(node, { Alias: () => void (isFound = true) });
  return isFound;
}

/** Retains only the patch's YAML nodes, not those of the whole file. */
function writtenPatch({ file, lines, document }: ParseContext, item: YAMLMap | YAMLSeq): WrittenPatch {
  return {
    value: plainYaml(document, item),
    place: (path) => positionIn(file, lines, offsetIn(item, path)),
  };
}

/** The offset of the deepest existing node on the path. */
export function offsetIn(root: Node | null, path: Path): number {
  for (let length = path.length; length > 0 && isCollection(root); length -= 1) {
    const ancestorPath = path.slice(0, length);
    const parent: unknown = length === 1 ? root : root.getIn(ancestorPath.slice(0, -1), true);
    if (!isCollection(parent)) continue;

    const pair: unknown = parent.items.find((item) => isPair(item) && String(item.key) === String(ancestorPath.at(-1)));
    if (isPair(pair) && isNode(pair.key)) return pair.key.range?.[0] ?? 0;

    const node: unknown = root.getIn(ancestorPath, true);
    if (isNode(node)) return node.range?.[0] ?? 0;
  }
  return root?.range?.[0] ?? 0;
}

/** The start of a block scalar's text: the line below its `|`, after the indentation. */
function blockStart(parseContext: ParseContext, offset: number): SourcePosition {
  const { file, line } = positionOf(parseContext, offset);
  const below = parseContext.text.split('\n')[line] ?? '';
  return { file, line: line + 1, column: below.length - below.trimStart().length + 1 };
}

/** Keeps trailing whitespace, which may belong to a block scalar. */
function dedent(source: string, columns: number): string {
  const margin = new RegExp(`^ {0,${columns}}`);
  const [first = '', ...rest] = source.split('\n');
  return [first, ...rest.map((line) => line.replace(margin, ''))].join('\n').replace(/\n?$/, '\n');
}
