/** Patterns in which only `*` is special. It matches any text, including slashes, as in github.com/ryanuber/go-glob, which Talos uses. */

export function matchesGlob(pattern: string, value: string): boolean {
  return new RegExp(`^${pattern.split('*').map(escapeForRegex).join('.*')}$`, 'su').test(value);
}

/** Escapes only regex syntax characters, because the `u` flag rejects unneeded escapes. */
export function escapeForRegex(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\/]/g, String.raw`\$&`);
}
