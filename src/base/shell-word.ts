/** Shell quoting for commands that are printed for users to copy. */

/** Single-quotes the text for a POSIX shell if it contains special characters. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
