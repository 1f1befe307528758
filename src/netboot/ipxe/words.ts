/**
 * iPXE has no quotes and no escapes. It splits a line at whitespace, and treats `&&`, `||` and `;` as operators and `#…` as a comment. A
 * trailing backslash continues the line. Finally, it expands `${…}` in each word (iPXE `core/exec.c`, `image/script.c`).
 */

/** Returns the first word in the text that would terminate an iPXE command. */
export function commandEndIn(text: string): string | undefined {
  return text.split(/[^\S\n\r]+/).find((word) => /^(?:&&|\|\||;|#.*)$|\p{Cc}/u.test(word));
}

/** Removes iPXE's special characters, to make the text safe for `echo` and comments. */
export function sanitizeForIpxe(text: string): string {
  return text.replaceAll(/\p{Cc}|[$&|;#\\]/gu, ' ');
}

/** Whether the URL stays one word in a script, and one value in the config of a DHCP server. */
export function isPlainUrl(text: string): boolean {
  return !/[\s\p{Cc}"\\#,]/u.test(text);
}
