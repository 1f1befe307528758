/**
 * Tokenises YAML like go-yaml's scanner (a port of `internal/libyaml/scanner.go`). It rejects the same input and has the same
 * deviations from YAML 1.2, because go-yaml determines which configs Talos loads.
 */
import { Cursor, isBlank, isBlankOrEnd, isBreak, TAB } from './cursor.ts';
import type { NodePosition } from './node.ts';
import { scanAnchor, scanDirective, scanTag } from './scan-properties.ts';
import type { Directive, ScannedTag } from './scan-properties.ts';
import { FLOW_INDICATOR, type ScanRules } from './scan-rules.ts';
import { isEmptyLine, scanBlock, scanPlain, scanQuoted } from './scan-scalars.ts';

export type Token = { readonly at: NodePosition } & (
  | { readonly kind: SimpleTokenKind }
  | { readonly kind: 'directive'; readonly directive: Directive }
  | { readonly kind: 'alias' | 'anchor'; readonly name: string }
  | { readonly kind: 'tag'; readonly tag: ScannedTag }
  | { readonly kind: 'scalar'; readonly text: string; readonly isPlain: boolean }
);

/** Tokens that have only a kind. Blocks begin and end by indentation. */
export type SimpleTokenKind =
  | 'document-start'
  | 'document-end'
  | 'block-sequence'
  | 'block-map'
  | 'block-end'
  | 'block-entry'
  | 'flow-sequence'
  | 'flow-map'
  | 'flow-sequence-end'
  | 'flow-map-end'
  | 'flow-entry'
  | 'key'
  | 'value'
  | 'end';

/** Yields tokens by index. A token is returned once no other can be inserted before it. */
export interface TokenSource {
  /** Returns undefined past the final `end` token. */
  token(index: number): Token | undefined;
}

export function createScanner(text: string, rules: ScanRules): TokenSource {
  return new Scanner(text, rules);
}

/** A token that may turn out to begin a key, when a `:` follows on its line. */
interface PossibleKey {
  readonly index: number;
  readonly offset: number;
  readonly at: NodePosition;
  /** True if the token must start a key, because it is in its block's key column. */
  readonly isRequired: boolean;
}

const MAX_DEPTH = 1000;

class Scanner implements TokenSource {
  readonly #tokens: Token[] = [];
  #isDone = false;
  readonly #cursor: Cursor;
  readonly #rules: ScanRules;
  /** The indent of the open block, or -1 if there is none. */
  #indent = -1;
  readonly #indents: number[] = [];
  /** One slot per open flow collection, plus one for the enclosing block. */
  readonly #keys: (PossibleKey | undefined)[] = [undefined];
  #isKeyAllowed = true;
  /** The last line on which a tab stood before a token. No block may begin on it. */
  #tabLine = 0;

  constructor(text: string, rules: ScanRules) {
    this.#cursor = new Cursor(text);
    this.#rules = rules;
  }

  token(index: number): Token | undefined {
    while (!this.#isDone && (this.#tokens.length <= index || this.#mayInsertBefore(index))) this.#next();
    return this.#tokens[index];
  }

  /** A token that looked like a value may turn out to be a key, and then tokens are put in front of it. */
  #mayInsertBefore(index: number): boolean {
    return this.#keys.some((key) => key !== undefined && key.index <= index);
  }

  #next(): void {
    const cursor = this.#cursor;
    this.#skipToToken();
    this.#closeBlocks(cursor.column);
    const character = cursor.character();
    if (cursor.code() === 0) return this.#end();
    if (cursor.column === 0 && character === '%') return this.#directive();
    if (cursor.isAtMarker()) return this.#marker(character === '-' ? 'document-start' : 'document-end');
    if (this.#isIndicator(character)) return this.#indicator(character);

    if (!this.#beginsPlain(character)) cursor.fail('a value that begins with a special character needs quotes');
    this.#possibleKey();
    this.#isKeyAllowed = false;
    const at = this.#position();
    const place = { indent: this.#indent + 1, isInFlow: this.#isInFlow(), rules: this.#rules };
    const scalar = scanPlain(cursor, place);
    this.#tokens.push({ kind: 'scalar', at, text: scalar.text, isPlain: true });
    if (scalar.crossedLineBreak) this.#isKeyAllowed = true;
  }

  #skipToToken(): void {
    const cursor = this.#cursor;
    for (;;) {
      while (cursor.character() === ' ' || (cursor.code() === TAB && (this.#isInFlow() || !this.#isKeyAllowed)))
        cursor.skip();
      if (this.#rules.followsYaml12) this.#skipTabs();

      if (cursor.character() === '#') this.#skipComments();
      if (!isBreak(cursor.code())) return;

      cursor.takeBreak();
      if (!this.#isInFlow()) this.#isKeyAllowed = true;
    }
  }

  /** A tab may stand anywhere but in the indentation of a block. */
  #skipTabs(): void {
    const cursor = this.#cursor;
    if (cursor.code() !== TAB) return;

    const last = this.#tokens.at(-1);
    const followsDash = last?.kind === 'block-entry' && last.at.line === cursor.line;
    const before = cursor.text.slice(cursor.index - cursor.column, cursor.index);
    const isIndented = last !== undefined && before.trim() === '' && cursor.column > this.#indent;
    const beginsRootFlow = this.#indent < 0 && /^[ \t]*[[{]/.test(cursor.text.slice(cursor.index));
    if (!followsDash && !isIndented && !beginsRootFlow && !isEmptyLine(cursor)) return;

    this.#tabLine = cursor.line;
    cursor.skipBlanks();
  }

  #skipComments(): void {
    const cursor = this.#cursor;
    if (this.#rules.followsYaml12 && cursor.column > 0 && !isBlank(cursor.code(-1)))
      cursor.fail('a comment needs a space before it');
    cursor.skipComments();
  }

  #isIndicator(character: string): boolean {
    const after = this.#cursor.code(1);
    if (/^[[\]{},*&!'"]$/.test(character)) return true;
    if (character === '-') return isBlankOrEnd(after);
    if (character === '?') return isBlankOrEnd(after) || (this.#isInFlow() && this.#rules.allowsKeyMarkWithoutSpace);
    if (character === ':') return isBlankOrEnd(after) || (this.#isInFlow() && !this.#isColonWord());
    return (character === '|' || character === '>') && !this.#isInFlow();
  }

  #isColonWord(): boolean {
    const last = this.#tokens.at(-1)?.kind;
    const beginsScalar = last === 'value' || last === 'key' || last === 'flow-map';
    if (this.#rules.followsYaml12 && beginsScalar && !FLOW_INDICATOR.has(this.#cursor.code(1))) return true;

    return this.#rules.hasColonWords && (last === 'flow-entry' || last === 'flow-sequence');
  }

  #beginsPlain(character: string): boolean {
    const after = this.#cursor.code(1);
    if (character === '-')
      return !isBlank(after) && !(this.#rules.followsYaml12 && FLOW_INDICATOR.has(after) && this.#isInFlow());
    if (character === '?' || character === ':') return !isBlankOrEnd(after);
    return !/^[\t ,[\]{}#&*!|>'"%@`]$/.test(character);
  }

  #indicator(character: string): void {
    switch (character) {
      case '[':
        return this.#openFlow('flow-sequence');
      case '{':
        return this.#openFlow('flow-map');
      case ']':
        return this.#closeFlow('flow-sequence-end');
      case '}':
        return this.#closeFlow('flow-map-end');
      case ',':
        return this.#flowEntry();
      case '-':
        return this.#blockEntry();
      case '?':
        return this.#key();
      case ':':
        return this.#value();
      default:
        return this.#property(character);
    }
  }

  /** A scalar that is not plain, an alias, an anchor or a tag. */
  #property(character: string): void {
    const cursor = this.#cursor;
    const at = this.#position();
    if (character === '|' || character === '>') {
      this.#forgetKey();
      this.#isKeyAllowed = true;
      this.#tokens.push({ kind: 'scalar', at, text: scanBlock(cursor, this.#indent, this.#rules), isPlain: false });
      return;
    }

    this.#possibleKey();
    this.#isKeyAllowed = false;

    if (character === "'" || character === '"')
      this.#tokens.push({ kind: 'scalar', at, text: scanQuoted(cursor, character, this.#rules), isPlain: false });
    else if (character === '!')
      this.#tokens.push({ kind: 'tag', at, tag: scanTag(cursor, this.#rules, this.#isInFlow()) });
    else this.#tokens.push({ kind: character === '*' ? 'alias' : 'anchor', at, name: scanAnchor(cursor, this.#rules) });
  }

  #openFlow(kind: SimpleTokenKind): void {
    this.#possibleKey();
    this.#keys.push(undefined);
    if (this.#keys.length > MAX_DEPTH) this.#cursor.fail('it is nested too deeply');
    this.#isKeyAllowed = true;
    this.#pushToken(kind, 1);
  }

  #closeFlow(kind: SimpleTokenKind): void {
    this.#forgetKey();
    if (this.#isInFlow()) this.#keys.pop();
    this.#isKeyAllowed = false;
    this.#pushToken(kind, 1);
  }

  #flowEntry(): void {
    this.#forgetKey();
    this.#isKeyAllowed = true;
    this.#pushToken('flow-entry', 1);
  }

  #blockEntry(): void {
    if (!this.#isInFlow()) {
      if (!this.#isKeyAllowed) this.#cursor.fail('an entry of a list is not allowed here');
      this.#openBlock(this.#cursor.column, this.#tokens.length, 'block-sequence', this.#position());
    }

    this.#forgetKey();
    this.#isKeyAllowed = true;
    this.#pushToken('block-entry', 1);
  }

  #key(): void {
    if (!this.#isInFlow()) {
      if (!this.#isKeyAllowed) this.#cursor.fail('a key is not allowed here');
      this.#openBlock(this.#cursor.column, this.#tokens.length, 'block-map', this.#position());
    }

    this.#forgetKey();
    this.#isKeyAllowed = !this.#isInFlow();
    this.#pushToken('key', 1);
  }

  #value(): void {
    if (this.#rules.followsYaml12 && this.#isInFlow() && this.#cursor.column <= this.#indent)
      this.#cursor.fail('a line inside [ ] or { } is not indented');

    const key = this.#keyOnThisLine();
    if (key !== undefined) {
      this.#tokens.splice(key.index, 0, { kind: 'key', at: key.at });
      this.#openBlock(key.at.column - 1, key.index, 'block-map', key.at);
      this.#keys[this.#keys.length - 1] = undefined;
      this.#isKeyAllowed = false;
    } else {
      if (!this.#isInFlow()) {
        if (!this.#isKeyAllowed) this.#cursor.fail('a value is not allowed here');
        this.#openBlock(this.#cursor.column, this.#tokens.length, 'block-map', this.#position());
      }
      this.#isKeyAllowed = !this.#isInFlow();
    }

    this.#pushToken('value', 1);
  }

  #keyOnThisLine(): PossibleKey | undefined {
    const key = this.#keys.at(-1);
    if (key === undefined) return undefined;
    if (key.at.line === this.#cursor.line && key.offset + this.#rules.maxKeyLength >= this.#cursor.index) return key;
    if (key.isRequired) this.#cursor.fail("a ':' is missing after a key");
    return undefined;
  }

  #directive(): void {
    this.#closeBlocks(-1);
    this.#forgetKey();
    this.#isKeyAllowed = false;
    const at = this.#position();
    this.#tokens.push({ kind: 'directive', at, directive: scanDirective(this.#cursor, this.#rules) });
  }

  #marker(kind: SimpleTokenKind): void {
    this.#closeBlocks(-1);
    this.#forgetKey();
    this.#isKeyAllowed = false;
    this.#pushToken(kind, 3);
    if (this.#rules.followsYaml12 && kind === 'document-end' && !isEmptyLine(this.#cursor))
      this.#cursor.fail('only a comment may follow the end of a document');
  }

  #end(): void {
    this.#closeBlocks(-1);
    this.#forgetKey();
    this.#pushToken('end', 0);
    this.#isDone = true;
  }

  #possibleKey(): void {
    if (!this.#isKeyAllowed) return;

    this.#forgetKey();
    const isRequired = !this.#isInFlow() && this.#indent === this.#cursor.column;
    this.#keys[this.#keys.length - 1] = {
      index: this.#tokens.length,
      offset: this.#cursor.index,
      at: this.#position(),
      isRequired,
    };
  }

  #forgetKey(): void {
    if (this.#keys.at(-1)?.isRequired === true) this.#cursor.fail("a ':' is missing after a key");
    this.#keys[this.#keys.length - 1] = undefined;
  }

  #openBlock(column: number, index: number, kind: SimpleTokenKind, at: NodePosition): void {
    if (this.#isInFlow() || this.#indent >= column) return;

    if (this.#tabLine === at.line) this.#cursor.fail('a block is indented with a tab');

    this.#indents.push(this.#indent);
    if (this.#indents.length > MAX_DEPTH) this.#cursor.fail('it is nested too deeply');
    this.#indent = column;
    this.#tokens.splice(index, 0, { kind, at });
  }

  #closeBlocks(column: number): void {
    if (this.#isInFlow()) return;
    while (this.#indent > column) {
      this.#tokens.push({ kind: 'block-end', at: this.#position() });
      this.#indent = this.#indents.pop() ?? -1;
    }
  }

  #pushToken(kind: SimpleTokenKind, length: number): void {
    this.#tokens.push({ kind, at: this.#position() });
    this.#cursor.skip(length);
  }

  #isInFlow(): boolean {
    return this.#keys.length > 1;
  }

  #position(): NodePosition {
    return { line: this.#cursor.line, column: this.#cursor.column + 1 };
  }
}
