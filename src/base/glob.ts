/** Patterns in which only `*` is special. It matches any text, including slashes, as in github.com/ryanuber/go-glob, which Talos uses. */

export function matchesGlob(pattern: string, value: string): boolean {
  return new RegExp(`^${pattern.split('*').map(RegExp.escape).join('.*')}$`, 'su').test(value);
}
