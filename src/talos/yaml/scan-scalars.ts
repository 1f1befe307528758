/**
 * The texts of YAML scalars as go-yaml's scanner reads them: plain, quoted, and blocks.
 */
import { isBlank, isBlankOrEnd, isBreak, isBreakOrEnd, SPACE, TAB } from './cursor.ts';
import type { Cursor } from './cursor.ts';
import type { ScanRules } from './scan-rules.ts';

export interface ScannedScalar {
  readonly text: string;
  /** The scalar went over a line break, after which a key may begin. */
  readonly crossedLineBreak: boolean;
}

export interface PlainScalarContext {
  /** The column that lines of the scalar must reach in block context. */
  readonly indent: number;
  readonly isInFlow: boolean;
  readonly rules: ScanRules;
}

export function scanPlain(cursor: Cursor, place: PlainScalarContext): ScannedScalar {
  const gap = new Gap();
  let text = '';

  for (;;) {
    if (cursor.isAtMarker() || cursor.character() === '#') break;

    const piece = plainPiece(cursor, place);
    if (piece !== '') text += gap.take() + piece;
    if (!isBlank(cursor.code()) && !isBreak(cursor.code())) break;

    while (isBlank(cursor.code()) || isBreak(cursor.code())) {
      const isTabIndent = gap.hasBreak && cursor.column < place.indent && cursor.code() === TAB;
      if (isTabIndent && !(place.rules.followsYaml12 && isEmptyLine(cursor)))
        cursor.fail('an unquoted string is indented with a tab');
      gap.add(cursor);
    }

    if (!place.isInFlow && cursor.column < place.indent) break;
  }

  return { text, crossedLineBreak: gap.hasBreak };
}

/** True if only white space or a comment is left on the line. */
export function isEmptyLine(cursor: Cursor): boolean {
  let ahead = 0;
  while (isBlank(cursor.code(ahead))) ahead += 1;
  return isBreakOrEnd(cursor.code(ahead)) || cursor.character(ahead) === '#';
}

/** Scans up to the next white space or the end of the plain scalar. */
function plainPiece(cursor: Cursor, { isInFlow, rules }: PlainScalarContext): string {
  const from = cursor.index;
  for (let code = cursor.code(); !isBlankOrEnd(code); code = cursor.code()) {
    if (code === 0x3a && isBlankOrEnd(cursor.code(1))) break;
    if (isInFlow && rules.endsPlainInFlow(cursor)) break;
    cursor.skip();
  }

  return cursor.text.slice(from, cursor.index);
}

/** White space inside a flow scalar. One line break folds to a space, and n breaks fold to n - 1. */
class Gap {
  #blanks = '';
  #first = '';
  #more = '';
  hasBreak = false;

  add(cursor: Cursor): void {
    if (isBreak(cursor.code())) this.addBreak(cursor.takeBreak());
    else {
      if (!this.hasBreak) this.#blanks += cursor.character();
      cursor.skip();
    }
  }

  /** Returns the folded white space and resets the gap. */
  take(): string {
    const folded = this.#first === '\n' ? this.#more || ' ' : this.#first + this.#more;
    const text = this.hasBreak ? folded : this.#blanks;
    this.#blanks = '';
    this.#first = '';
    this.#more = '';
    this.hasBreak = false;

    return text;
  }

  addBreak(text: string): void {
    if (this.hasBreak) this.#more += text;
    else this.#first = text;
    this.hasBreak = true;
  }

  /** After an escaped line break: the white space that follows is not part of the text. */
  joinLines(): void {
    this.hasBreak = true;
  }

  /** Like `take`, but also handles a gap that starts with an escaped line break. */
  takeQuoted(): string {
    if (this.hasBreak && this.#first === '') {
      const text = this.#more;
      this.take();
      return text;
    }
    return this.take();
  }
}

export function scanQuoted(cursor: Cursor, quote: "'" | '"', rules: ScanRules): string {
  cursor.skip();
  let text = '';

  for (;;) {
    if (cursor.isAtMarker()) cursor.fail('a document begins inside a quoted string');
    if (cursor.code() === 0) cursor.fail('a quoted string is not closed');
    const gap = new Gap();
    text += quote === "'" ? singlePiece(cursor) : doublePiece(cursor, gap, rules);
    if (cursor.character() === quote) break;

    while (isBlank(cursor.code()) || isBreak(cursor.code())) gap.add(cursor);
    text += gap.takeQuoted();
  }

  cursor.skip();
  return text;
}

function singlePiece(cursor: Cursor): string {
  let text = '';
  while (!isBlankOrEnd(cursor.code())) {
    if (cursor.character() === "'") {
      if (cursor.character(1) !== "'") break;
      cursor.skip();
    }
    text += cursor.character();
    cursor.skip();
  }

  return text;
}

function doublePiece(cursor: Cursor, gap: Gap, rules: ScanRules): string {
  let text = '';
  while (!isBlankOrEnd(cursor.code()) && cursor.character() !== '"') {
    if (cursor.character() !== '\\') {
      text += cursor.character();
      cursor.skip();
    } else if (isBreak(cursor.code(1))) {
      cursor.skip();
      cursor.takeBreak();
      gap.joinLines();
      break;
    } else {
      text += scanEscape(cursor, rules);
    }
  }

  return text;
}

const ESCAPES: Readonly<Record<string, string>> = {
  '0': '\0',
  a: '\x07',
  b: '\b',
  t: '\t',
  '\t': '\t',
  n: '\n',
  v: '\v',
  f: '\f',
  r: '\r',
  e: '\x1B',
  ' ': ' ',
  '"': '"',
  '\\': '\\',
  N: '\u0085',
  _: '\u00A0',
  L: '\u2028',
  P: '\u2029',
};
const HEX_DIGITS: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };

function scanEscape(cursor: Cursor, rules: ScanRules): string {
  const letter = cursor.character(1);
  // Before 4.0.0, go-yaml refuses JSON's escape `\/`, and accepts `\'`.
  const escapes: typeof ESCAPES = { ...ESCAPES, ...(rules.followsYaml12 ? { '/': '/' } : { "'": "'" }) };
  const plain = Object.hasOwn(escapes, letter) ? escapes[letter] : undefined;
  const count = HEX_DIGITS[letter] ?? 0;
  if (plain === undefined && count === 0) cursor.fail('a string has an invalid escape');
  cursor.skip(2);
  if (plain !== undefined) return plain;

  const digits = cursor.text.slice(cursor.index, cursor.index + count);
  if (!/^[0-9A-Fa-f]+$/.test(digits) || digits.length < count)
    cursor.fail(`\\${letter} needs ${count} hexadecimal digits`);
  const code = Number.parseInt(digits, 16);

  // Surrogate pairs, which JSON writes for characters beyond U+FFFF, are refused by Talos' library.
  if ((code >= 0xd800 && code <= 0xdfff) || code > 0x10ffff)
    cursor.fail('an escape is a surrogate or an invalid code point');
  cursor.skip(count);
  return String.fromCodePoint(code);
}

/** Scans a `|` or `>` scalar. `indent` is the parent block's indent, or -1 at the root. */
export function scanBlock(cursor: Cursor, indent: number, rules: ScanRules): string {
  const isLiteral = cursor.character() === '|';
  cursor.skip();
  const { chomp, increment } = blockHeader(cursor, rules);
  const breaks = new BlockBreaks(cursor, indent, increment, rules);
  let text = '';
  let lineBreak = '';
  let wasBlank = false;
  let empty = breaks.take();

  while (cursor.column === breaks.indent && cursor.code() !== 0) {
    const startsBlank = isBlank(cursor.code());
    const folds = !isLiteral && !wasBlank && !startsBlank && lineBreak === '\n';
    text += (folds ? (empty === '' ? ' ' : '') : lineBreak) + empty;
    wasBlank = startsBlank;
    const from = cursor.index;
    cursor.skipLine();
    text += cursor.text.slice(from, cursor.index);
    const isBlankLastLine = cursor.code() === 0 && /^[ \t]*$/.test(cursor.text.slice(from, cursor.index));
    lineBreak = rules.followsYaml12 && isBlankLastLine ? '\n' : cursor.takeBreak();
    empty = breaks.take();
  }

  if (chomp !== '-') text += lineBreak;
  return chomp === '+' ? text + empty : text;
}

function blockHeader(cursor: Cursor, rules: ScanRules): { readonly chomp: string; readonly increment: number } {
  const header = /^(?:([-+])([0-9])?|([0-9])([-+])?)?/.exec(cursor.text.slice(cursor.index, cursor.index + 2));
  const digit = header?.[2] ?? header?.[3];
  if (digit === '0') cursor.fail('a block cannot be indented by 0');
  cursor.skip(header?.[0].length ?? 0);
  if (rules.followsYaml12 && cursor.character() === '#') cursor.fail('a comment needs a space before it');

  cursor.skipBlanks();
  if (cursor.character() === '#') cursor.skipLine();
  if (!isBreakOrEnd(cursor.code())) cursor.fail('only a comment may follow a block scalar header');
  cursor.takeBreak();

  return { chomp: header?.[1] ?? header?.[4] ?? '', increment: Number(digit ?? 0) };
}

/** Consumes blank lines and indentation inside a block scalar. The first non-blank line sets the block's indent. */
class BlockBreaks {
  readonly #cursor: Cursor;
  readonly #outer: number;
  readonly #followsYaml12: boolean;
  /** 0 until the indent is detected. */
  indent: number;

  constructor(cursor: Cursor, outer: number, increment: number, rules: ScanRules) {
    this.#cursor = cursor;
    this.#followsYaml12 = rules.followsYaml12;
    this.#outer = outer;
    this.indent = increment === 0 ? 0 : Math.max(outer, 0) + increment;
  }

  take(): string {
    const cursor = this.#cursor;
    let breaks = '';
    let deepest = 0;

    for (;;) {
      while (this.#isInIndentation() && cursor.code() === SPACE) cursor.skip();
      deepest = Math.max(deepest, cursor.column);

      const mayBeText = this.#followsYaml12 && this.indent === 0 && cursor.column > this.#outer;
      if (this.#isInIndentation() && cursor.code() === TAB && !mayBeText) cursor.fail('a block is indented with a tab');
      if (!isBreak(cursor.code())) break;

      breaks += cursor.takeBreak();
    }

    if (this.indent === 0) this.indent = Math.max(deepest, this.#outer + 1, 1);
    return breaks;
  }

  #isInIndentation(): boolean {
    return this.indent === 0 || this.#cursor.column < this.indent;
  }
}
