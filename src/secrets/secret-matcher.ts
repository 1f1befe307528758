/** Finds known values in a text: as they are, in their usual encodings, with other indentation, and cut off by an ellipsis. */
import { parsePem } from '../pki/pem.ts';
import { decodePem } from './bundle.ts';

/** Shorter values occur in any text by chance, so they are never matched. */
const MIN_LENGTH = 4;
export const MIN_DISTINCT_LENGTH = 8;
/** The shortest line of a longer secret that is worth hiding by itself. */
const MIN_PIECE_LENGTH = 12;
/** Longer values are keys and files, which programs do not print in lower case or as hexadecimal digits. */
const MAX_RECODED_LENGTH = 255;

export interface Match {
  readonly start: number;
  readonly end: number;
  /** The value could be an ordinary word or number, such as `home`, `1500` or `controlplane`. */
  readonly isOrdinary: boolean;
}

export class SecretMatcher {
  readonly #values = new Set<string>();
  /** The values and their pieces whose forms are known. A key comes as PEM and as base64, which share all pieces. */
  readonly #encoded = new Set<string>();
  /** The forms of all values by the hash of their first four characters, longest first. */
  readonly #forms = new Map<number, string[]>();
  /** The words of each value that has several lines, in each quoted form. */
  readonly #blocks: Block[] = [];

  add(value: string): void {
    if (value.length < MIN_LENGTH || this.#values.has(value)) return;

    this.#values.add(value);
    const texts = [...new Set(withPieces(value))].filter((text) => !this.#encoded.has(text));
    for (const text of texts) this.#encoded.add(text);

    this.#blocks.push(...texts.flatMap(blocksOf));

    // A long manifest has thousands of lines that begin alike, so each list is sorted only once.
    const grownLists = new Set<string[]>();
    for (const form of new Set(texts.flatMap(encodedForms))) {
      const hash = hashAt(form, 0);
      const forms = this.#forms.get(hash) ?? [];
      forms.push(form);
      this.#forms.set(hash, forms);
      grownLists.add(forms);
    }

    for (const forms of grownLists) forms.sort((a, b) => b.length - a.length);
  }

  /** All matches, ordered by their start. They may overlap. */
  find(text: string): readonly Match[] {
    const matches: Match[] = [];
    if (this.#forms.size === 0) return matches;

    for (let start = 0; start <= text.length - MIN_LENGTH; start += 1) {
      const forms = this.#forms.get(hashAt(text, start));
      if (forms === undefined) continue;
      for (const form of forms) {
        const length = matchedLength(text, start, form);
        if (length > 0) matches.push({ start, end: start + length, isOrdinary: isOrdinary(form) });
      }
    }

    const blocks = this.#blocks.flatMap((block) => findBlock(text, block));

    return blocks.length === 0 ? matches : [...matches, ...blocks].sort((a, b) => a.start - b.start);
  }
}

/**
 * A value of several lines. YAML indents and folds it, so it is matched by its words, whatever space is between them. That hides the lines
 * that are too short to be hidden by themselves.
 */
interface Block {
  readonly first: string;
  readonly rest: readonly string[];
  /** With one space between the words. */
  readonly length: number;
}

/** One character of white space, as it is or escaped. */
const SPACE = /\s|\\+[nrt\s]/y;

function blocksOf(text: string): readonly Block[] {
  if (!text.trim().includes('\n')) return [];

  const line = text.trim().replaceAll(/\s+/g, ' ');

  return [...new Set([line, ...quotedForms(line)])].map((form) => {
    const [first = '', ...rest] = form.split(' ');
    return { first, rest, length: form.length };
  });
}

function findBlock(text: string, { first, rest, length }: Block): readonly Match[] {
  const matches: Match[] = [];
  if (text.length < length) return matches;

  for (let start = text.indexOf(first); start >= 0; start = text.indexOf(first, start + 1)) {
    const end = endOfWords(text, start + first.length, rest);
    if (end !== undefined) matches.push({ start, end, isOrdinary: length < MIN_DISTINCT_LENGTH });
  }

  return matches;
}

/** Undefined unless these words follow `start`, each after some space. */
function endOfWords(text: string, start: number, words: readonly string[]): number | undefined {
  let at = start;

  for (const word of words) {
    do {
      SPACE.lastIndex = at;
      if (!SPACE.test(text)) return undefined;
      at = SPACE.lastIndex;
    } while (!text.startsWith(word, at));

    at += word.length;
  }

  return at;
}

function hashAt(text: string, start: number): number {
  let hash = 0;
  for (let at = start; at < start + MIN_LENGTH; at += 1) hash = (hash << 7) | (text.charCodeAt(at) & 127);
  return hash;
}

function matchedLength(text: string, start: number, form: string): number {
  let length = 0;
  while (length < form.length && text[start + length] === form[length]) length += 1;
  const isCutOff = length >= MIN_DISTINCT_LENGTH && text[start + length] === '…';
  return length === form.length || isCutOff ? length : 0;
}

/** True for what could be an ordinary word or number. */
export function isOrdinary(form: string): boolean {
  return form.length < MIN_DISTINCT_LENGTH || /^[A-Za-z][a-z-]{0,11}$/.test(form);
}

function withPieces(value: string): readonly string[] {
  const decoded = /^[A-Za-z0-9+/]{40,}=*$/.test(value) ? decodePem(value) : value;
  const pieces = parsePem(decoded)[0] === undefined ? piecesOf(value) : [decoded, ...pemLines(decoded)];
  return [value, ...pieces];
}

function encodedForms(text: string): readonly string[] {
  return [
    ...encodingsOf(text),
    Buffer.from(text).toString('base64'),
    ...(isOrdinary(text) || text.length > MAX_RECODED_LENGTH
      ? []
      : [text.toLowerCase(), Buffer.from(text).toString('hex')]),
  ];
}

/** The text as it is, quoted, in a URL, and within base64. */
export function encodingsOf(text: string): readonly string[] {
  return [text, ...quotedForms(text), ...urlForms(text), ...insideBase64(text)];
}

/** The text inside the quotes of JSON, of JSON within JSON, of Go's JSON, of YAML and of a shell. */
function quotedForms(text: string): readonly string[] {
  const json = JSON.stringify(text).slice(1, -1);
  return [
    json,
    JSON.stringify(json).slice(1, -1),
    json.replaceAll(/[<>&]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`),
    text.replaceAll("'", "''"),
    text.replaceAll("'", "'\\''"),
  ];
}

function urlForms(text: string): readonly string[] {
  // The round trip replaces lone surrogates, which `encodeURIComponent` refuses.
  const loose = encodeURIComponent(Buffer.from(text).toString());
  const strict = loose.replaceAll(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
  return [loose, strict, strict.replaceAll('%20', '+')];
}

/** A line that only says what kind of object a manifest has. */
const TYPE_LINE = /^(?:- )?(?:apiVersion|kind): [\w./]+$/;

/** The parts that are secret on their own: the second half of `id.secret`, `USER:PASSWORD` or `NAME=SECRET`, or else each long line. */
function piecesOf(value: string): readonly string[] {
  const half = /^[a-z0-9]{6}\.([a-z0-9]{16})$/.exec(value) ?? /^[^\s:=/]+[:=](?!\/)(\S{12,})$/.exec(value);
  if (half !== null) return half.slice(1);
  return value
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line.length >= MIN_PIECE_LENGTH && !TYPE_LINE.test(line));
}

function pemLines(pem: string): readonly string[] {
  const blocks = parsePem(pem).filter((block) => block.label.endsWith('PRIVATE KEY'));
  return blocks.flatMap((block) => {
    const body = Buffer.from(block.der).toString('base64');
    return [body, ...(body.match(/.{1,64}/g) ?? []).filter((line) => line.length >= MIN_PIECE_LENGTH)];
  });
}

/**
 * The forms that `text` can take inside a longer base64 string: one for each of the three alignments, minus the edge characters that depend on
 * neighbouring bytes.
 */
function insideBase64(text: string): readonly string[] {
  if (text.length < MIN_DISTINCT_LENGTH) return [];

  const bytes = Buffer.from(text, 'utf8');
  const standard = [0, 1, 2].map((shift) => {
    const encoded = Buffer.concat([Buffer.alloc(shift), bytes])
      .toString('base64')
      .replace(/=+$/, '');
    const isWhole = (shift + bytes.length) % 3 === 0;
    return encoded.slice(shift === 0 ? 0 : shift + 1, isWhole ? undefined : -1);
  });

  return standard.flatMap((form) => [form, form.replaceAll('+', '-').replaceAll('/', '_')]);
}
