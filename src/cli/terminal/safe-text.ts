/**
 * Sanitises all terminal output. Disk serials, machine errors and file values may contain escape sequences, which are shown literally
 * (`\x1b`). Only Ichor's colour codes pass, and only if colour is enabled.
 */
import { stripVTControlCharacters } from 'node:util';
import { withEscapes } from '../../base/visible-text.ts';

/** The codes that `styleText` writes: bold, dim, underline, basic colours and their resets. */
const COLOUR = /^\[(?:0|1|2|4|22|24|3[0-79]|9[0-7])m/;

export function safeText(text: string, hasColour: boolean): string {
  return withEscapes(
    text,
    (offset) => hasColour && text[offset] === '\u001B' && COLOUR.test(text.slice(offset + 1, offset + 5)),
  );
}

/** Escapes DEL and the C1 control characters, which `JSON.stringify` leaves unchanged. */
export function safeJson(json: string): string {
  return json.replaceAll(/[\u007F-\u009F]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`);
}

/** The display width of a text, excluding colour codes. */
export function textWidth(text: string): number {
  return stripVTControlCharacters(text).length;
}
