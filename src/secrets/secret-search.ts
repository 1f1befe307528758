/** Searches a stream of files for known secrets. Unlike the redactor, it reports only a whole secret: a private key shares lines with its public half. */
import { isDeepStrictEqual } from 'node:util';
import { decodePem } from './bundle.ts';
import { ByteSearch, MIN_NEEDLE_BYTES } from './byte-search.ts';
import { originalValuesIn, type KnownSecret, type OriginalValue } from './known-secrets.ts';
import { encodingsOf, MIN_DISTINCT_LENGTH } from './secret-matcher.ts';
import { isSopsText } from './sops/file.ts';
import { isSecretWord } from '../base/secret-guesses.ts';

/** One way to write a secret. A file has it if it has all pieces, each in any encoding. */
interface Spelling {
  readonly secret: KnownSecret;
  readonly pieces: Piece[];
  /** If set, the pieces only say that the file is worth parsing. */
  readonly original: OriginalValue | undefined;
}

interface Piece {
  /** Those that begin with this piece. */
  readonly spellings: Spelling[];
}

/** A longer line is known by its two ends. */
const MAX_PIECE_LENGTH = 256;
const MAX_PIECES = 128;

export class SecretSearch {
  readonly #search = new ByteSearch<Piece>();
  readonly #pieces = new Map<string, Piece>();
  readonly #seen = new Set<Piece>();
  #tail: Buffer | undefined;

  constructor(secrets: readonly KnownSecret[]) {
    for (const secret of secrets) {
      for (const text of secret.credentials) {
        this.#add(secret, piecesOf(text));
        if (text.startsWith('LS0tLS1CRUdJTi')) this.#add(secret, piecesOf(decodePem(text)));
      }

      const { original } = secret;
      if (original === undefined || secret.credentials.includes(original.text)) continue;

      for (const text of [
        original.text,
        Buffer.from(original.text)
          .toString('base64')
          .slice(0, Math.floor(original.text.length / 3) * 4),
      ])
        this.#add(secret, [longestWord(text) ?? original.owner], original);
    }
  }

  /** Takes the parts of each file in order, and returns a file's secrets with its last part. */
  read(part: Buffer, isLast: boolean): readonly KnownSecret[] {
    const isWhole = this.#tail === undefined;
    const bytes = this.#tail === undefined ? part : Buffer.concat([this.#tail, part]);
    this.#search.find(bytes, this.#seen);
    this.#tail = isLast ? undefined : bytes.subarray(-this.#search.longest);
    if (!isLast || this.#seen.size === 0) return [];

    const complete = [...this.#seen]
      .flatMap(({ spellings }) => spellings)
      .filter(({ pieces }) => pieces.every((piece) => this.#seen.has(piece)));
    this.#seen.clear();
    const originals = isWhole
      ? readableAmong(
          bytes,
          complete.flatMap(({ original }) => original ?? []),
        )
      : [];

    return complete.flatMap(({ secret, original }) =>
      original === undefined || originals.includes(original) ? secret : [],
    );
  }

  #add(secret: KnownSecret, texts: readonly string[], original?: OriginalValue): void {
    const pieces = texts.map((text) => this.#pieceOf(text));
    pieces[0]?.spellings.push({ secret, pieces, original });
  }

  #pieceOf(text: string): Piece {
    const known = this.#pieces.get(text);
    if (known !== undefined) return known;

    const piece: Piece = { spellings: [] };
    this.#pieces.set(text, piece);
    for (const form of new Set(encodingsOf(text))) this.#search.add(Buffer.from(form), piece);

    // PowerShell redirects output as UTF-16.
    this.#search.add(Buffer.from(text, 'utf16le'), piece);
    return piece;
  }
}

/** Lines survive any indentation and line ending. PEM's armour has several labels for one key. */
function piecesOf(text: string): readonly string[] {
  return text
    .split(text.startsWith('-----') ? /\n|\\n|-----[A-Z\d ]+-----/ : '\n')
    .map((line) => line.trim())
    .filter((line) => line.length >= MIN_DISTINCT_LENGTH)
    .slice(0, MAX_PIECES)
    .flatMap((line) =>
      line.length > MAX_PIECE_LENGTH ? [line.slice(0, MAX_PIECE_LENGTH), line.slice(-MAX_PIECE_LENGTH)] : line,
    );
}

function longestWord(text: string): string | undefined {
  const words = text.split(/\s/).filter(({ length }) => length >= MIN_NEEDLE_BYTES);
  return words.toSorted((a, b) => b.length - a.length)[0]?.slice(0, MAX_PIECE_LENGTH);
}

/** Parsing is slow, and a host name is in every other manifest, so the text must first look like the value's own file. */
function readableAmong(bytes: Buffer, wanted: readonly OriginalValue[]): readonly OriginalValue[] {
  if (wanted.length === 0) return [];

  const text = bytes.toString();
  const hasSecret = /kind"?: *["']?(?:Secret\b|ENC\[)/.test(text) && /\b(?:data|stringData)"?:/.test(text);
  const isLikely = ({ owner, isOfSecret }: OriginalValue): boolean =>
    isOfSecret ? hasSecret : text.includes(owner) && (owner === 'value' || isSecretWord(owner) || isSopsText(text));
  const readable = wanted.some(isLikely) ? originalValuesIn(text) : [];

  return wanted.filter((value) => readable.some((one) => isDeepStrictEqual(one, value)));
}
