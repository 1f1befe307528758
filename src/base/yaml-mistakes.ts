/**
 * Explains common YAML mistakes that the parser reports obscurely or at the wrong line: merge conflicts, Markdown fences, invisible characters
 * and wrong indentation.
 */
import { counted } from './plural.ts';

export interface Mistake {
  /** Line and column count from 1. */
  readonly line: number;
  readonly column: number;
  readonly message: string;
  readonly hint: string;
}

export interface InvisibleCharacter extends Mistake {
  /** Such as `a no-break space (U+00A0)`. */
  readonly character: string;
}

export const QUOTES_HINT = 'If the value is a string that starts with `*`, `&` or `!`, put it in quotes.';

export function placeOf(text: string, offset: number): Pick<Mistake, 'line' | 'column'> {
  const before = text.slice(0, offset).split('\n');
  return { line: before.length, column: (before.at(-1)?.length ?? 0) + 1 };
}

/** Finds the common mistake that explains a parse error, if any. `nearLine` is the line of the parser's error. */
export function explainBrokenYaml(text: string, nearLine: number): Mistake | undefined {
  const lines = text.split(/\r?\n/);
  return (
    findMergeConflict(lines) ??
    markdownFence(lines) ??
    findInvisibleCharacters(lines).find(({ line }) => line <= nearLine + 1) ??
    tabIndent(lines, nearLine) ??
    findMismatchedIndent(lines, nearLine)
  );
}

/** Describes a parse error as a common mistake if possible, or else with the parser's message and position. */
export function describeYamlError(
  text: string,
  error: { readonly code: string; readonly message: string; readonly pos: readonly number[] },
): Mistake {
  const place = placeOf(text, error.pos[0] ?? 0);
  if (error.code === 'RESOURCE_EXHAUSTION')
    return { ...place, message: error.message, hint: 'Use fewer aliases and less nesting, or split the file.' };

  const message = `not valid YAML: ${causeOf(error)}`;
  if (['BAD_ALIAS', 'TAG_RESOLVE_FAILED'].includes(error.code)) return { ...place, message, hint: QUOTES_HINT };

  const hint = 'Check the indentation and the quotes near that line, and look for an unclosed `{` or `[` above it.';

  return (
    explainBrokenYaml(text, place.line) ?? {
      ...place,
      ...(error.code === 'DUPLICATE_KEY' ? DUPLICATE_KEY : { message, hint }),
    }
  );
}

const DUPLICATE_KEY = {
  message: 'not valid YAML: the same key appears twice in one mapping',
  hint: 'Remove one of the two keys, or merge their values. If they belong to separate documents, put `---` between those.',
};

/** The causes whose wording by the parser quotes the text. */
const UNQUOTED_CAUSES: Readonly<Record<string, string>> = {
  BAD_ALIAS: 'an alias (`*`) has no complete anchor (`&`) before it',
  BAD_COLLECTION_TYPE: 'a tag (`!`) does not fit its value',
  BAD_DIRECTIVE: 'a line that begins with `%` is no valid directive',
  BAD_DQ_ESCAPE: 'a string has an invalid escape',
  BAD_SCALAR_START: 'a value that begins with a special character needs quotes',
  TAG_RESOLVE_FAILED: 'a tag (`!`) is unknown, or does not fit its value',
};

/** The cause of a parser's error, without any of the text, which may be a secret. The parser puts its other quotes after a colon. */
export function causeOf({ code, message }: { readonly code: string; readonly message: string }): string {
  return UNQUOTED_CAUSES[code] ?? message.replace(/(?: at line \d+, column \d+|(?<=\w): ).*/s, '');
}

/** Finds no-break spaces and similar characters outside comments. They are allowed between non-ASCII characters, since some scripts need them. */
export function invisibleCharacters(text: string): readonly InvisibleCharacter[] {
  return INVISIBLE.test(text) ? findInvisibleCharacters(text.split(/\r?\n/)) : [];
}

const INVISIBLE = /[\u00A0\u00AD\u180E\u2000-\u200F\u2028-\u202F\u205F-\u2064\u2066-\u2069\u3000\uFEFF]/;
const EACH_INVISIBLE = new RegExp(INVISIBLE, 'g');
const NAMES: Readonly<Record<string, string>> = {
  '\u00A0': 'no-break space',
  '\u00AD': 'soft hyphen',
  '\u200B': 'zero-width space',
  '\u200C': 'zero-width non-joiner',
  '\u200D': 'zero-width joiner',
  '\u202F': 'narrow no-break space',
  '\u2060': 'word joiner',
  '\u3000': 'wide space',
  '\uFEFF': 'byte order mark',
};

function findInvisibleCharacters(lines: readonly string[]): readonly InvisibleCharacter[] {
  return lines.flatMap((line, index) => {
    if (!INVISIBLE.test(line)) return [];

    const comment = /(?:^|\s)#/.exec(line)?.index ?? line.length;
    return [...line.matchAll(EACH_INVISIBLE)].flatMap(({ 0: character, index: at }): readonly InvisibleCharacter[] => {
      if (at >= comment || (isNonAscii(line[at - 1]) && isNonAscii(line[at + 1]))) return [];

      const code = `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
      const named = `a ${NAMES[character] ?? 'non-printing character'} (${code})`;

      return [
        {
          line: index + 1,
          column: at + 1,
          message: `there is an invisible character here: ${named}`,
          character: named,
          hint: 'The character probably came with copied text. Delete it, and type a plain space if one belongs there.',
        },
      ];
    });
  });
}

function isNonAscii(character: string | undefined): boolean {
  return character !== undefined && character > '\u007F';
}

function findMergeConflict(lines: readonly string[]): Mistake | undefined {
  const start = lines.findIndex((line) => /^<{7}( |$)/.test(line));
  const end = lines.findIndex((line) => /^>{7}( |$)/.test(line));
  const first = [start, end].find((index) => index !== -1);
  if (first === undefined) return undefined;

  const message = 'an unresolved Git merge conflict begins here';
  const hint = 'Keep the lines that you want, and delete the others and the markers <<<<<<<, ======= and >>>>>>>.';
  return { line: first + 1, column: 1, message, hint };
}

function markdownFence(lines: readonly string[]): Mistake | undefined {
  const index = lines.findIndex((line) => /^\s*(`{3}|~{3})/.test(line));
  if (index === -1) return undefined;
  const message = 'this line is a Markdown code fence (```), not YAML';
  const hint = 'Delete the opening and the closing fence. They were probably copied from a web page or a chat.';
  return { line: index + 1, column: (lines[index] ?? '').search(/\S/) + 1, message, hint };
}

function tabIndent(lines: readonly string[], nearLine: number): Mistake | undefined {
  const index = nearbyLineIndexes(nearLine, lines).find((at) => /^ *\t\s*[^\s#]/.test(lines[at] ?? ''));
  if (index === undefined) return undefined;

  const column = (lines[index] ?? '').indexOf('\t') + 1;
  return {
    line: index + 1,
    column,
    message: 'this line is indented with a tab',
    hint: 'Indent YAML with spaces only.',
  };
}

/** Finds a line whose indentation matches no open block above it. */
function findMismatchedIndent(lines: readonly string[], nearLine: number): Mistake | undefined {
  const wanted = new Set(nearbyLineIndexes(nearLine, lines));
  let open: number[] = [];
  let above: { readonly indent: number; readonly isWhole: boolean } | undefined;

  for (const [index, line] of lines.entries()) {
    const indent = line.search(/\S/);
    if (indent === -1 || line[indent] === '#') continue;

    const dashes = /^(?:- +)*/.exec(line.slice(indent))?.[0].length ?? 0;
    const isDeeper = above !== undefined && indent > above.indent;

    if (wanted.has(index) && above !== undefined) {
      const isStray = isDeeper ? above.isWhole && /:(\s|$)/.test(line) : !open.includes(indent);
      const column = isDeeper ? above.indent : open.toReversed().find((known) => known <= indent + 1);
      if (isStray && column !== undefined) return indentMistake(index, indent, column);
    }

    open = [...open.filter((known) => known < indent), indent, ...(dashes > 0 ? [indent + dashes] : [])];
    const isWhole = isWholePair(line.slice(indent + dashes));
    above = { indent: indent + dashes, isWhole };
  }

  return undefined;
}

/** True for a complete `key: value` that the next line cannot continue. */
function isWholePair(text: string): boolean {
  const value = /^[^\s#'"[{][^#]*?:\s+([^\s#|>&!].*)$/.exec(text)?.[1];
  return value !== undefined && (!/^["'[{]/.test(value) || /["'\]}]\s*(?:\s#.*)?$/.test(value));
}

function indentMistake(index: number, indent: number, column: number): Mistake {
  const count = (spaces: number): string => counted(spaces, 'space');
  const message = `this line is indented by ${count(indent)}, but its block is indented by ${column}`;
  return { line: index + 1, column: indent + 1, message, hint: 'All keys of a map must begin at the same column.' };
}

/** Indexes of the lines around a parse error. The parser may report it up to two lines late, or one early. */
function nearbyLineIndexes(nearLine: number, lines: readonly string[]): readonly number[] {
  return [-2, -1, 0, 1, 2].map((offset) => nearLine - 1 + offset).filter((index) => index >= 0 && index < lines.length);
}
