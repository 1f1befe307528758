/**
 * A moving position in a YAML text, and the classes of characters that go-yaml's scanner knows (`internal/libyaml/scanner.go`). Characters
 * are compared by their code; 0 means the end, since no YAML text has a NUL.
 */
import { malformed } from './malformed.ts';

export const TAB = 0x09;
export const SPACE = 0x20;

export class Cursor {
  readonly text: string;
  index = 0;
  /** Counts from 1. */
  line = 1;
  #lineStart = 0;

  constructor(text: string) {
    this.text = text;
  }

  /** Counts from 0. */
  get column(): number {
    return this.index - this.#lineStart;
  }

  code(offset = 0): number {
    const at = this.index + offset;
    return at < this.text.length ? this.text.charCodeAt(at) : 0;
  }

  character(offset = 0): string {
    return this.text.charAt(this.index + offset);
  }

  skip(count = 1): void {
    this.index += count;
  }

  /** Consumes a line break and returns a line feed. Unicode separators are returned unchanged. */
  takeBreak(): string {
    const code = this.code();
    if (!isBreak(code)) return '';
    this.index += code === 0x0d && this.code(1) === 0x0a ? 2 : 1;
    this.line += 1;
    this.#lineStart = this.index;
    return code === 0x2028 || code === 0x2029 ? String.fromCharCode(code) : '\n';
  }

  /** Goes on to the end of the line. */
  skipLine(): void {
    while (!isBreakOrEnd(this.code())) this.index += 1;
  }

  /** Skips a comment. After a comment on its own line, following comments are skipped too, even if indented by tabs (go-yaml `scan_comments`). */
  skipComments(): void {
    const standsAlone = /^[ \t-]*$/.test(this.text.slice(this.#lineStart, this.index));
    this.skipLine();
    if (!standsAlone) return;

    const gap = /[ \t\r\n]{1,511}#/y;
    for (gap.lastIndex = this.index; gap.test(this.text); gap.lastIndex = this.index) {
      while (this.character() !== '#') if (this.takeBreak() === '') this.skip();
      this.skipLine();
    }
  }

  skipBlanks(): void {
    while (isBlank(this.code())) this.index += 1;
  }

  /** `---` or `...` at the beginning of a line. */
  isAtMarker(): boolean {
    if (this.column !== 0) return false;
    const isMarker = this.text.startsWith('---', this.index) || this.text.startsWith('...', this.index);
    return isMarker && isBlankOrEnd(this.code(3));
  }

  fail(why: string): never {
    throw malformed(why, this.line);
  }
}

export function isBlank(code: number): boolean {
  return code === SPACE || code === TAB;
}

export function isBreak(code: number): boolean {
  return code === 0x0a || code === 0x0d || code === 0x85 || code === 0x2028 || code === 0x2029;
}

export function isBreakOrEnd(code: number): boolean {
  return code === 0 || isBreak(code);
}

export function isBlankOrEnd(code: number): boolean {
  return isBlank(code) || isBreakOrEnd(code);
}

/** The characters of directive names, tags and yaml.v3 anchors: letters, digits, `_` and `-`. */
export function isWordCharacter(code: number): boolean {
  return /^[0-9A-Za-z_-]$/.test(String.fromCharCode(code));
}
