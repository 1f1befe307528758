/**
 * Writes a tree as the YAML library of a Talos minor does (indent 4, block style, no folding). The caller decides on the content and its
 * order.
 */
import type { YamlDialect } from './dialect.ts';
import { isBreak, isPrintable, styleOf } from './scalar-style.ts';

/** Maps are written in the order given. `plain` is text that is written unchanged: numbers, booleans, null. */
export type Emittable =
  /** `isTagged` marks a string that Talos writes as an explicit YAML node, so YAML 1.1 keywords are not quoted. */
  | { readonly kind: 'str'; readonly text: string; readonly isTagged?: true }
  | { readonly kind: 'plain'; readonly text: string }
  | EmittableBlock;

export type EmittableBlock = EmittableMap | EmittableSequence;

export interface EmittableMap extends OutputCache {
  readonly kind: 'map';
  readonly entries: readonly (readonly [Emittable, Emittable])[];
}

export interface EmittableSequence extends OutputCache {
  readonly kind: 'seq';
  readonly items: readonly Emittable[];
}

interface OutputCache {
  /** Caches the output of a shared value, keyed by indent. Filled in while writing. */
  readonly texts?: Map<number, string>;
}

const INDENT = 4;
const MAX_SIMPLE_KEY_LENGTH = 128;

/** One document, ended by a line break. */
export function emit(root: Emittable, dialect: YamlDialect): string {
  const parts: string[] = [];
  const emitter = { parts, dialect };
  if (isNested(root)) writeNested(emitter, root, 0);
  else parts.push(inline(emitter, root, { indent: 0, parent: 0 }));
  return `${parts.join('')}\n`;
}

interface Emitter {
  readonly parts: string[];
  readonly dialect: YamlDialect;
}

/** Writes a nested map or list. Its first line continues the current output line, and later lines are indented. */
function writeNested(emitter: Emitter, block: EmittableBlock, indent: number): void {
  if (block.texts === undefined) return writeBlock(emitter, block, indent);

  let text = block.texts.get(indent);
  if (text === undefined) {
    const inner = { parts: [], dialect: emitter.dialect };
    writeBlock(inner, block, indent);
    text = inner.parts.join('');
    block.texts.set(indent, text);
  }

  emitter.parts.push(text);
}

function writeBlock(emitter: Emitter, block: EmittableBlock, indent: number): void {
  if (block.kind === 'map') writeEntries(emitter, block.entries, indent);
  else writeItems(emitter, block.items, indent);
}

function writeEntries(emitter: Emitter, entries: EmittableMap['entries'], indent: number): void {
  const lineStart = `\n${' '.repeat(indent)}`;
  let isFirst = true;

  for (const [key, value] of entries) {
    if (!isFirst) emitter.parts.push(lineStart);
    isFirst = false;

    if (isSimpleKey(key)) {
      emitter.parts.push(`${scalar(key, true, { indent, parent: indent }, emitter.dialect)}:`);
      writeValue(emitter, value, indent, `\n${' '.repeat(nextIndent(indent))}`);
    } else {
      writeComplexKey(emitter, key, indent);
      writeValue(emitter, value, indent, ' '.repeat(nextIndent(indent) - indent - ':'.length));
    }
  }
}

function writeComplexKey(emitter: Emitter, key: Emittable, indent: number): void {
  emitter.parts.push(
    `? ${scalar(key, false, { indent: nextIndent(indent), parent: indent }, emitter.dialect)}\n${' '.repeat(indent)}:`,
  );
}

/** A nested block starts on the next line or, after a complex key, at its indent on the same line. */
function writeValue(emitter: Emitter, value: Emittable, indent: number, lead: string): void {
  const inner = nextIndent(indent);
  if (isNested(value)) {
    emitter.parts.push(lead);
    writeNested(emitter, value, inner);
  } else {
    emitter.parts.push(withLeadingSpace(inline(emitter, value, { indent: inner, parent: indent })));
  }
}

function writeItems(emitter: Emitter, items: readonly Emittable[], indent: number): void {
  const lineStart = `\n${' '.repeat(indent)}`;
  let isFirst = true;

  for (const item of items) {
    emitter.parts.push(isFirst ? '-' : `${lineStart}-`);
    isFirst = false;

    if (isNested(item)) {
      emitter.parts.push(' ');
      writeNested(emitter, item, indent + 2);
    } else {
      emitter.parts.push(withLeadingSpace(inline(emitter, item, { indent: indent + 2, parent: indent })));
    }
  }
}

function isNested(value: Emittable): value is EmittableBlock {
  return (value.kind === 'map' && value.entries.length > 0) || (value.kind === 'seq' && value.items.length > 0);
}

function inline(emitter: Emitter, value: Emittable, indents: Indents): string {
  if (value.kind === 'map') return '{}';
  return value.kind === 'seq' ? '[]' : scalar(value, false, indents, emitter.dialect);
}

function withLeadingSpace(text: string): string {
  return text === '' ? '' : ` ${text}`;
}

/** A nested block starts at the next multiple of four columns, whatever its parent's column. */
function nextIndent(indent: number): number {
  return INDENT * Math.floor((indent + INDENT) / INDENT);
}

function isSimpleKey(key: Emittable): boolean {
  if (key.kind === 'seq' || key.kind === 'map') return false;
  return (
    !/[\r\n\u0085\u2028\u2029]/.test(key.text) &&
    (key.text.length < 40 || Buffer.byteLength(key.text) <= MAX_SIMPLE_KEY_LENGTH)
  );
}

/** The columns of a scalar's later lines, and of the key or dash that it belongs to. */
interface Indents {
  readonly indent: number;
  readonly parent: number;
}

function scalar(value: Emittable, isKey: boolean, indents: Indents, dialect: YamlDialect): string {
  if (value.kind === 'plain') return value.text;
  if (value.kind !== 'str') return value.kind === 'seq' ? '[]' : '{}';

  const { text } = value;
  switch (styleOf(text, isKey, dialect, value.isTagged)) {
    case 'plain':
      return text;
    case 'single':
      return singleQuotedScalar(text, indents.indent);
    case 'double':
      return doubleQuotedScalar(text);
    case 'literal':
      return literal(text, indents, dialect);
  }
}

/** Writes a single-quoted scalar. Strings with line feeds never use this style. */
function singleQuotedScalar(text: string, indent: number): string {
  let out = "'";
  let isAfterBreak = false;

  for (const character of text) {
    if (isBreak(character)) {
      out += !isAfterBreak && character === '\n' ? '\n\n' : character;
      isAfterBreak = true;
      continue;
    }

    if (isAfterBreak && character !== ' ') out += ' '.repeat(indent);
    out += character === "'" ? "''" : character;
    isAfterBreak = isAfterBreak && character === ' ';
  }

  return `${out}'`;
}

function doubleQuotedScalar(text: string): string {
  let out = '"';
  for (const character of text) out += escapeOf(character) ?? character;
  return `${out}"`;
}

function literal(text: string, { indent, parent }: Indents, dialect: YamlDialect): string {
  const startsWithBreak = isBreak(text.charAt(0));
  const pad = ' '.repeat(indent);
  let out = `|${indentHint(text, indent - parent, dialect)}${chompOf(text)}`;
  if (!(startsWithBreak && dialect.leadingBreak === 'lost')) out += '\n';
  let isAfterBreak = true;

  for (const piece of text.split(/([\n\u2028\u2029])/)) {
    if (piece === '') continue;
    if (isBreak(piece)) {
      out += piece;
      isAfterBreak = true;
      continue;
    }

    out += isAfterBreak ? pad + piece : piece;
    isAfterBreak = false;
  }

  // Drop the final line break, because the caller ends the line.
  return out.endsWith('\n') ? out.slice(0, -1) : out;
}

/** `step` is how much deeper than its parent the text is indented. */
function indentHint(text: string, step: number, dialect: YamlDialect): string {
  if (dialect.hasExactBlocks === true) return /^[\n\u2028\u2029]*[ \t]/.test(text) ? String(step) : '';
  return text.startsWith(' ') || (isBreak(text.charAt(0)) && dialect.leadingBreak !== 'kept') ? String(INDENT) : '';
}

function chompOf(text: string): string {
  if (!isBreak(text.charAt(text.length - 1))) return '-';
  return text.length === 1 || isBreak(text.charAt(text.length - 2)) ? '+' : '';
}

const ESCAPES: Readonly<Record<string, string>> = {
  '\0': '\\0',
  '\x07': '\\a',
  '\b': '\\b',
  '\t': '\\t',
  '\n': '\\n',
  '\v': '\\v',
  '\f': '\\f',
  '\r': '\\r',
  '\x1B': '\\e',
  '"': '\\"',
  '\\': '\\\\',
  '\u0085': '\\N',
  '\u2028': '\\L',
  '\u2029': '\\P',
};

/** The character's escape in double quotes, or undefined if it needs none. */
export function escapeOf(character: string): string | undefined {
  const short = ESCAPES[character];
  if (short !== undefined) return short;
  if (isPrintable(character)) return undefined;

  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16).toUpperCase();
  if (code <= 0xff) return `\\x${hex.padStart(2, '0')}`;

  return code <= 0xffff ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`;
}
