/** Normalises a request path from firmware, and rejects directory traversal. */

/** Returns a relative path with `/` separators, or undefined if the path is invalid. */
export function servedPath(text: string): string | undefined {
  if (text.length > 500 || /\p{Cc}/u.test(text)) return undefined;
  const parts = text
    .replaceAll('\\', '/')
    .split('/')
    .filter((part) => part !== '' && part !== '.');
  return parts.length === 0 || parts.includes('..') ? undefined : parts.join('/');
}
