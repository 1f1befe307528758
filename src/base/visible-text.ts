/** Sanitises untrusted text for a terminal, so that it cannot move the cursor or change colours. */
export function visibleText(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, '\uFFFD');
}

/** Control characters other than line feed and tab, and bidirectional overrides. */
// oxlint-disable-next-line no-control-regex
const UNSAFE = /\r(?!\n)|[\u0000-\u0008\u000B\u000C\u000E-\u001F\u007F-\u009F\u202A-\u202E\u2066-\u2069]/g;

/** Escapes unsafe characters like `\x1b`, except at offsets for which `isKept` returns true. */
export function withEscapes(text: string, isKept?: (offset: number) => boolean): string {
  return text.replace(UNSAFE, (character, offset: number) =>
    isKept?.(offset) === true ? character : escaped(character),
  );
}

function escaped(character: string): string {
  const code = character.charCodeAt(0);
  return code < 256 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u${code.toString(16)}`;
}
