/** Anchors, aliases, tags and directives as go-yaml's scanner reads them. */
import { isBlank, isBlankOrEnd, isBreakOrEnd, isWordCharacter } from './cursor.ts';
import type { Cursor } from './cursor.ts';
import { FLOW_INDICATOR, type ScanRules } from './scan-rules.ts';

/** Scans the name after `&` or `*`. */
export function scanAnchor(cursor: Cursor, rules: ScanRules): string {
  cursor.skip();
  const from = cursor.index;
  while (rules.isAnchorCharacter(cursor.code()) || isInnerColon(cursor, rules)) cursor.skip();
  const name = cursor.text.slice(from, cursor.index);
  const isEnded = isBlankOrEnd(cursor.code()) || /^[?:,\]}%@`]$/.test(cursor.character());
  if (name === '' || !isEnded) cursor.fail('the name of an anchor is not complete');

  return name;
}

function isInnerColon(cursor: Cursor, rules: ScanRules): boolean {
  let after = 0;
  while (cursor.character(after) === ':') after += 1;
  return rules.followsYaml12 && after > 0 && rules.isAnchorCharacter(cursor.code(after));
}

export interface ScannedTag {
  /** `!`, `!!`, `!name!`, or empty when the suffix is the whole tag. */
  readonly handle: string;
  readonly suffix: string;
}

export function scanTag(cursor: Cursor, rules: ScanRules, isInFlow: boolean): ScannedTag {
  let tag: ScannedTag;
  if (cursor.character(1) === '<') {
    cursor.skip(2);
    tag = { handle: '', suffix: scanUri(cursor, '', true, rules) };
    if (cursor.character() !== '>') cursor.fail('a tag lacks its >');
    cursor.skip();
  } else {
    const handle = scanHandle(cursor, false);
    if (handle.length > 1 && handle.endsWith('!')) tag = { handle, suffix: scanUri(cursor, '', false, rules) };
    else {
      const suffix = scanUri(cursor, handle, false, rules);
      tag = suffix === '' ? { handle: '', suffix: '!' } : { handle: '!', suffix };
    }
  }

  const endsEntry = rules.followsYaml12 && isInFlow && /^[,\]}]$/.test(cursor.character());
  if (!isBlankOrEnd(cursor.code()) && !endsEntry) cursor.fail('white space must follow a tag');
  return tag;
}

function scanHandle(cursor: Cursor, isDirective: boolean): string {
  if (cursor.character() !== '!') cursor.fail('a tag handle must begin with !');
  const from = cursor.index;
  cursor.skip();
  while (isWordCharacter(cursor.code())) cursor.skip();
  if (cursor.character() === '!') cursor.skip();
  else if (isDirective && cursor.index - from > 1) cursor.fail('a tag handle must end with !');

  return cursor.text.slice(from, cursor.index);
}

/** Scans a tag's URI. `head` is the part already read, whose first character is dropped. */
function scanUri(cursor: Cursor, head: string, isVerbatim: boolean, rules: ScanRules): string {
  let uri = head.slice(1);
  let hasTag = head !== '';

  while (isUriCharacter(cursor, isVerbatim, rules)) {
    if (cursor.character() === '%') uri += scanEscapes(cursor);
    else {
      uri += cursor.character();
      cursor.skip();
    }
    hasTag = true;
  }

  const isEnded = isBlankOrEnd(cursor.code()) || (rules.followsYaml12 && FLOW_INDICATOR.has(cursor.code()));
  if (rules.hasStrictTags && !isVerbatim && !isEnded && cursor.code() < 0x7f)
    cursor.fail('a tag has an invalid character');
  if (!hasTag) cursor.fail('a tag is not complete');

  return uri;
}

function isUriCharacter(cursor: Cursor, isVerbatim: boolean, rules: ScanRules): boolean {
  const character = cursor.character();
  if (isWordCharacter(cursor.code()) || /^[;/?:@&=+$.!~*'()%]$/.test(character)) return true;
  return rules.hasStrictTags ? isVerbatim && /^[,[\]{}]$/.test(character) : /^[,[\]]$/.test(character);
}

/** One character of UTF-8, its bytes written as `%xx`. */
function scanEscapes(cursor: Cursor): string {
  const escapes = /^(?:%[0-9A-Fa-f]{2})+/.exec(cursor.text.slice(cursor.index, cursor.index + 12))?.[0] ?? '';
  if (escapes === '') cursor.fail('an escape of a tag is not complete');
  const first = Number.parseInt(escapes.slice(1, 3), 16);
  const width = first < 0x80 ? 1 : first < 0xc0 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf8 ? 4 : 0;
  if (width === 0 || escapes.length < width * 3) cursor.fail('an escape of a tag is not valid UTF-8');
  cursor.skip(width * 3);

  return Buffer.from(escapes.slice(0, width * 3).replaceAll('%', ''), 'hex').toString();
}

export type Directive =
  | { readonly kind: 'version'; readonly version: string }
  | { readonly kind: 'tag'; readonly handle: string; readonly prefix: string };

/** A line that begins with `%`. */
export function scanDirective(cursor: Cursor, rules: ScanRules): Directive {
  cursor.skip();
  const from = cursor.index;
  while (isWordCharacter(cursor.code())) cursor.skip();
  const name = cursor.text.slice(from, cursor.index);
  if (name === '' || !isBlankOrEnd(cursor.code())) cursor.fail('the name of a directive is not complete');
  let directive: Directive;

  if (name === 'YAML') directive = { kind: 'version', version: scanVersion(cursor) };
  else if (name === 'TAG') directive = scanTagDirective(cursor, rules);
  else cursor.fail('a line that begins with `%` is no valid directive');

  cursor.skipBlanks();
  if (cursor.character() === '#') cursor.skipLine();
  if (!isBreakOrEnd(cursor.code())) cursor.fail('only a comment may follow a directive');
  cursor.takeBreak();

  return directive;
}

function scanVersion(cursor: Cursor): string {
  cursor.skipBlanks();
  const version = /^[0-9]{1,2}\.[0-9]{1,2}(?![0-9])/.exec(cursor.text.slice(cursor.index, cursor.index + 6))?.[0];
  if (version === undefined) cursor.fail('a version such as 1.1 must follow %YAML');
  cursor.skip(version.length);
  return version.split('.').map(Number).join('.');
}

function scanTagDirective(cursor: Cursor, rules: ScanRules): Directive {
  cursor.skipBlanks();
  const handle = scanHandle(cursor, true);
  if (!isBlank(cursor.code())) cursor.fail('white space must follow the handle of a %TAG');
  cursor.skipBlanks();
  const prefix = scanUri(cursor, '', true, rules);
  if (!isBlankOrEnd(cursor.code())) cursor.fail('white space must follow the prefix of a %TAG');

  return { kind: 'tag', handle, prefix };
}
