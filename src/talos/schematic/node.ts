/**
 * Converts YAML text or a JavaScript object into the tree that go-yaml would build. Rejects syntax that other YAML parsers accept but the
 * Image Factory does not.
 */
import { Alias, isMap, isScalar, isSeq, LineCounter } from 'yaml';
import type { Document, ParsedNode, Scalar } from 'yaml';
import { IchorError, messageOf } from '../../base/errors.ts';
import { resolvePlain } from '../yaml/scalar.ts';
import type { Resolved } from '../yaml/scalar.ts';
import { readYamlDocuments } from '../../base/yaml-text.ts';

/** `line` counts from 1; 0 when the tree came from an object. */
export type SchematicNode =
  | { readonly kind: 'scalar'; readonly line: number; readonly text: string; readonly resolved: Resolved }
  | { readonly kind: 'seq'; readonly line: number; readonly items: readonly SchematicNode[] }
  | { readonly kind: 'map'; readonly line: number; readonly entries: readonly SchematicEntry[] };

export interface SchematicEntry {
  readonly key: SchematicNode;
  readonly value: SchematicNode;
}

/** The first document of the text; undefined when it is empty or holds comments only. */
export function parseNode(text: string): SchematicNode | undefined {
  // go-yaml (YAML 1.1) treats NEL as a normal line break. Its handling of LS and PS is too odd to imitate.
  if (/[\u2028\u2029]/.test(text))
    throw yamlError('holds a Unicode line separator; write it as an escape in double quotes');

  const lines = new LineCounter();
  const documents = readYamlDocuments(text.replace(/^\uFEFF/, '').replaceAll('\u0085', '\n'), {
    schema: 'failsafe',
    version: '1.2',
    keepSourceTokens: true,
    uniqueKeys: false,
    lineCounter: lines,
    prettyErrors: false,
  });
  const [document] = documents;
  if (document === undefined || (document.contents === null && document.directives?.docStart !== true))
    return undefined;

  const problem = document.errors[0];
  if (problem !== undefined) throw yamlError(problem.message, lines.linePos(problem.pos[0]).line);
  if (document.contents === null) return { kind: 'scalar', line: 1, text: '', resolved: { kind: 'null' } };

  return fromYaml(document.contents, { document, lines, depth: 0 });
}

/** Builds a YAML tree from a JavaScript value. Numeric strings stay strings, a `Date` becomes a timestamp, and `undefined` values are omitted. */
export function nodeOf(value: unknown): SchematicNode {
  if (Array.isArray(value)) return { kind: 'seq', line: 0, items: value.map(nodeOf) };
  if (typeof value === 'string') return { kind: 'scalar', line: 0, text: value, resolved: { kind: 'str' } };
  if (value === null) return { kind: 'scalar', line: 0, text: 'null', resolved: { kind: 'null' } };
  if (value instanceof Date)
    return { kind: 'scalar', line: 0, text: value.toISOString(), resolved: resolvePlain(value.toISOString()) };
  if (typeof value === 'number') return { kind: 'scalar', line: 0, text: String(value), resolved: numberOf(value) };
  if (typeof value === 'boolean' || typeof value === 'bigint') {
    return { kind: 'scalar', line: 0, text: String(value), resolved: resolvePlain(String(value)) };
  }

  if (typeof value !== 'object') throw yamlError(`holds a ${typeof value}, which YAML cannot represent`);

  const entries = Object.entries(value)
    .filter(([, inner]) => inner !== undefined)
    .map(([key, inner]) => ({ key: nodeOf(key), value: nodeOf(inner) }));
  return { kind: 'map', line: 0, entries };
}

function numberOf(value: number): Resolved {
  return Number.isSafeInteger(value) && !Object.is(value, -0)
    ? { kind: 'int', value: BigInt(value) }
    : { kind: 'float', value };
}

function yamlError(why: string, line = 0): IchorError {
  return new IchorError('invalid-input', `the YAML text${line > 0 ? ` (line ${line})` : ''} ${why}`, {
    hint: 'Use simple YAML, which Talos, the Image Factory and other parsers all read alike.',
  });
}

interface ParseContext {
  readonly document: Document.Parsed;
  readonly lines: LineCounter;
  readonly depth: number;
}

function fromYaml(node: ParsedNode | null, reading: ParseContext): SchematicNode {
  if (node === null) return { kind: 'scalar', line: 0, text: '', resolved: { kind: 'null' } };
  if (reading.depth > 100) throw yamlError('is nested too deeply');

  const line = reading.lines.linePos(node.range[0]).line;
  const inner = { ...reading, depth: reading.depth + 1 };
  if (isMap(node)) return mapOf(node.items, line, inner);
  if (isSeq(node)) return { kind: 'seq', line, items: node.items.map((item) => fromYaml(item, inner)) };
  if (isScalar(node)) return scalarOf(node, line);

  return aliasOf(node, inner);
}

function mapOf(
  items: readonly { readonly key: ParsedNode; readonly value: ParsedNode | null }[],
  line: number,
  reading: ParseContext,
): SchematicNode {
  const entries: SchematicEntry[] = [];
  const merged: SchematicEntry[] = [];
  const seen = new Set<string>();

  for (const item of items) {
    const key = fromYaml(item.key, reading);
    if (key.kind !== 'scalar') throw yamlError('has a key that is a list or a map', line);

    // go-yaml compares the text of keys, so that 1 and "1" are the same key.
    if (seen.has(key.text)) throw yamlError(`says ${JSON.stringify(key.text)} twice`, key.line);

    seen.add(key.text);
    const value = fromYaml(item.value, reading);
    if (key.resolved.kind === 'merge') merged.push(...mergedEntries(value, key.line));
    else entries.push({ key, value });
  }

  for (const entry of merged) if (!entries.some(({ key }) => isSameKey(key, entry.key))) entries.push(entry);
  return { kind: 'map', line, entries };
}

/** The entries that `<<` adds. Earlier maps win over later ones, and the map's own keys win over all. */
function mergedEntries(value: SchematicNode, line: number): readonly SchematicEntry[] {
  const maps = value.kind === 'seq' ? value.items : [value];
  return maps.flatMap((map) => {
    if (map.kind !== 'map') throw yamlError('merges (<<) a value that is neither a map nor a list of maps', line);
    return map.entries;
  });
}

function isSameKey(left: SchematicNode, right: SchematicNode): boolean {
  return left.kind === 'scalar' && right.kind === 'scalar' && left.text === right.text;
}

/** A scalar as written in the file, with its quotes. */
function rawText(node: ParsedNode): string {
  return node.srcToken !== undefined && 'source' in node.srcToken ? node.srcToken.source : '';
}

type ParsedScalar = Scalar.Parsed;

function scalarOf(node: ParsedScalar, line: number): SchematicNode {
  const text = String(node.value);
  const raw = rawText(node);
  if (node.type === 'QUOTE_DOUBLE' && /(?<!\\)(?:\\\\)*\\(?:u[dD][89a-fA-F]|U0000[dD][89a-fA-F])/.test(raw)) {
    throw yamlError('escapes a character as a surrogate pair, which the factory does not read', line);
  }

  const isPlain = node.type === 'PLAIN' || node.type === undefined;
  if (node.tag !== undefined && !/^(?:!|tag:yaml\.org,2002:str)$/.test(node.tag)) {
    return { kind: 'scalar', line, text, resolved: resolveTagged(text, node.tag, line) };
  }

  const resolved: Resolved = isPlain && node.tag === undefined ? resolvePlain(text) : { kind: 'str' };
  return { kind: 'scalar', line, text, resolved };
}

/** A value under an explicit core tag must be of the tag's type. */
function resolveTagged(text: string, tag: string, line: number): Resolved {
  const resolved = resolvePlain(text);
  if (tag === `tag:yaml.org,2002:${resolved.kind}`) return resolved;
  if (tag === 'tag:yaml.org,2002:float' && resolved.kind === 'int')
    return { kind: 'float', value: Number(resolved.value) };
  throw yamlError('has a tag that is unknown, or does not fit its value', line);
}

function aliasOf(node: ParsedNode, reading: ParseContext): SchematicNode {
  try {
    const target = node instanceof Alias ? node.resolve(reading.document) : undefined;
    if (isMap(target) || isSeq(target) || isScalar(target)) return fromYaml(asParsedNode(target), reading);
  } catch (error) {
    throw yamlError(messageOf(error));
  }
  throw yamlError('refers to an undefined anchor');
}

/** Narrows a node to `ParsedNode`. An alias in a parsed document always resolves to one, but the yaml package's types do not say so. */
function asParsedNode(node: unknown): ParsedNode | null {
  return isParsed(node) ? node : null;
}

function isParsed(node: unknown): node is ParsedNode {
  return (isMap(node) || isSeq(node) || isScalar(node)) && Array.isArray(node.range);
}
