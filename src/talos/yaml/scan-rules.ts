/**
 * Differences between the scanners of the YAML libraries that the Talos minors are built with (1.11: yaml.v3, 1.12: yaml v4 rc.3, 1.13:
 * rc.4, 1.14: rc.6, 1.15: 4.0.0). Each difference is named once, here.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { isBlankOrEnd, isWordCharacter } from './cursor.ts';
import type { Cursor } from './cursor.ts';

export interface ScanRules {
  /** True if the character ends a plain scalar inside `[]` or `{}`. White space and `: ` are handled separately. */
  endsPlainInFlow(cursor: Cursor): boolean;
  /** True if `?` starts a key in flow context even without following white space. */
  readonly allowsKeyMarkWithoutSpace: boolean;
  /** True if `[:a]` is a list with the string `:a`. Before yaml v4 rc.4, the colon is always a separate token. */
  readonly hasColonWords: boolean;
  /** The greatest length of a key before its colon. */
  readonly maxKeyLength: number;
  isAnchorCharacter(code: number): boolean;
  /** Tags may not contain `,` or brackets, and the error names the character. */
  readonly hasStrictTags: boolean;
  /** DEL and the control characters above it are allowed in a text. */
  readonly allowsControlCharacters: boolean;
  /** yaml 4.0.0 follows YAML 1.2 in many small points: tabs outside indentation, the space before a comment, escapes, colons in anchors. */
  readonly followsYaml12: boolean;
}

export function scanRulesOf(minor: TalosMinor): ScanRules {
  const isV3 = minor === '1.11';
  const isRc4 = isAtLeastMinor(minor, '1.13');
  const followsYaml12 = isAtLeastMinor(minor, '1.15');

  return {
    endsPlainInFlow: plainEndOf(minor),
    allowsKeyMarkWithoutSpace: isV3,
    hasColonWords: isRc4,
    maxKeyLength: isRc4 ? Number.POSITIVE_INFINITY : 1024,
    isAnchorCharacter: isV3 ? isWordCharacter : isAnchorCharacter,
    hasStrictTags: isRc4,
    allowsControlCharacters: isRc4,
    followsYaml12,
  };
}

function plainEndOf(minor: TalosMinor): ScanRules['endsPlainInFlow'] {
  if (isAtLeastMinor(minor, '1.15')) return endsInV4;
  if (isAtLeastMinor(minor, '1.14')) return endsInRc6;
  return isAtLeastMinor(minor, '1.12') ? endsInRc3 : endsInV3;
}

export const FLOW_INDICATOR: ReadonlySet<number> = new Set([0x2c, 0x5b, 0x5d, 0x7b, 0x7d]);
const QUESTION = 0x3f;

function endsInV3(cursor: Cursor): boolean {
  return FLOW_INDICATOR.has(cursor.code()) || cursor.code() === QUESTION;
}

function endsInRc3(cursor: Cursor): boolean {
  return FLOW_INDICATOR.has(cursor.code()) || (cursor.code() === QUESTION && isBlankOrEnd(cursor.code(1)));
}

function endsInRc6(cursor: Cursor): boolean {
  if (endsInRc3(cursor)) return true;
  return cursor.code() === 0x3a && /^[ ,\]}]$/.test(cursor.character(1));
}

function endsInV4(cursor: Cursor): boolean {
  return cursor.code() !== QUESTION && endsInRc6(cursor);
}

/** Printable ASCII, except `:`, flow indicators and white space. */
function isAnchorCharacter(code: number): boolean {
  return code > 0x20 && code < 0x7f && code !== 0x3a && !FLOW_INDICATOR.has(code);
}
