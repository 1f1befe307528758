/**
 * The one place between text and a terminal. Disk serials, error texts of machines and values of files may hold escape sequences: they are shown as
 * text (`\x1b`). Only the colours that Ichor itself writes pass, and only where colours are wanted.
 */
import { stripVTControlCharacters } from 'node:util';
import { withEscapes } from '../../base/visible-text.ts';

/** Bold, dim, underline and the plain colours, with their ends: what picocolors writes. */
const COLOUR = /^\[(?:0|1|2|4|22|24|3[0-79]|9[0-7])m/;

export function safeText(text: string, hasColour: boolean): string {
  return withEscapes(
    text,
    (offset) => hasColour && text[offset] === '\u001B' && COLOUR.test(text.slice(offset + 1, offset + 5)),
  );
}

/** For JSON that is shown on a terminal: `JSON.stringify` leaves the upper control characters as they are. */
export function safeJson(json: string): string {
  return json.replaceAll(/[\u007F-\u009F]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`);
}

/** The columns that a text takes, colours left out. */
export function textWidth(text: string): number {
  return stripVTControlCharacters(text).length;
}
