/** Reads JSON files from users and tools. An error gives the position but never quotes the text, which may contain secrets. */
import { IchorError, type SourcePosition } from './errors.ts';

/** The nesting limit. Real files stay far below it; deeper values could overflow the stack of recursive code. */
const MAX_DEPTH = 200;

export function parseJsonFile(text: string, file: string, hint: string): unknown {
  const mistake = firstSyntaxError(text);
  if (mistake === undefined) return JSON.parse(text);
  throw new IchorError('invalid-input', `${file} is not JSON: ${mistake.what}`, {
    hint,
    where: positionAt(text, mistake.offset, file),
  });
}

interface Mistake {
  readonly offset: number;
  readonly what: string;
}

type ExpectedToken = 'value' | 'first value' | 'key' | 'first key' | 'colon' | 'comma' | 'end';

/** Finds the first syntax error. `JSON.parse` gives no position for some errors, and quotes the text for others. */
function firstSyntaxError(text: string): Mistake | undefined {
  const token = /[ \t\r\n]*(?:([[\]{}:,]|true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|")|$)/y;
  const open: string[] = [];
  let expected: ExpectedToken = 'value';

  for (let at = 0, previous = 0; ;) {
    token.lastIndex = at;
    const match = token.exec(text);
    if (match === null)
      return { offset: at + text.slice(at).search(/[^ \t\r\n]/), what: 'expected a value, key or bracket' };

    const [whole, word = ''] = match;
    const offset = at + whole.length - word.length;
    if (word === '') return expected === 'end' ? undefined : { offset, what: 'it ends too early' };

    const next = nextState(expected, word, open);
    if (next === undefined)
      return text[previous] === ',' && /[\]}]/.test(word)
        ? { offset: previous, what: 'unexpected trailing comma' }
        : { offset, what: `expected ${NAMES[expected]}` };

    if (open.length > MAX_DEPTH) return { offset, what: `it is nested more than ${MAX_DEPTH} levels deep` };

    at = word === '"' ? endOfString(text, offset) : offset + word.length;
    if (at < 0) return { offset, what: 'this string is not closed, or contains a line break or an invalid escape' };

    [expected, previous] = [next, offset];
  }
}

const NAMES: Readonly<Record<ExpectedToken, string>> = {
  value: 'a value',
  'first value': 'a value',
  key: 'a key in quotes',
  'first key': 'a key in quotes',
  colon: 'a colon',
  comma: 'a comma or a closing bracket',
  end: 'the end',
};

/** The parser state after a token; undefined if the token is not allowed here. `open` is the stack of expected closing brackets. */
function nextState(expected: ExpectedToken, word: string, open: string[]): ExpectedToken | undefined {
  const done = (): ExpectedToken => (open.length === 0 ? 'end' : 'comma');
  if (word === open.at(-1) && (expected === 'comma' || expected.startsWith('first'))) {
    open.pop();
    return done();
  }

  if (expected === 'comma') return word !== ',' ? undefined : open.at(-1) === '}' ? 'key' : 'value';
  if (expected === 'colon') return word === ':' ? 'value' : undefined;
  if (expected.endsWith('key')) return word === '"' ? 'colon' : undefined;
  if (expected === 'end' || /^[\]}:,]/.test(word)) return undefined;
  if (word !== '[' && word !== '{') return done();

  open.push(word === '[' ? ']' : '}');
  return word === '[' ? 'first value' : 'first key';
}

/** The offset after the closing quote, or -1. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += 1) {
    const character = text.charAt(at);
    if (character === '"') return at + 1;
    if (character < ' ') return -1;
    if (character !== '\\') continue;
    if (!/^(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/.test(text.slice(at + 1, at + 6))) return -1;
    at += 1;
  }
  return -1;
}

function positionAt(text: string, offset: number, file: string): SourcePosition {
  const before = text.slice(0, offset);
  return { file, line: before.split('\n').length, column: offset - before.lastIndexOf('\n') };
}
