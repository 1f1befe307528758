/**
 * Decides which machine config values may be shown. A patch can put a secret anywhere, so a value is shown only if neither its path nor its
 * content suggests one.
 */

export const SECRET = '(secret)';

/** If a camel-cased key contains one of these as a whole word, everything under the key is redacted. */
const SECRET_WORDS = new Set([
  'key',
  'keys',
  'secret',
  'secrets',
  'token',
  'password',
  'passphrase',
  'auth',
  'credentials',
  'crt',
  'ca',
  'content',
  'contents',
  'env',
  'environment',
  'variables',
  'containers',
  'headers',
  'username',
  'identity',
  'manifests',
]);
/** A PEM block, or a long run of letters and digits that no name or version has. */
const SECRET_PATTERN = /-----BEGIN|(?=[A-Za-z0-9+/_=-]*\d)(?=[A-Za-z0-9+/_=-]*[A-Za-z])[A-Za-z0-9+/_=-]{40,}/;
/** A URL with a user or a query (`https://me:password@proxy`, `?jointoken=`), or an argument such as `--admin-password=`. */
const SECRET_PARTS = /:\/\/(?:[^/\s]*@|\S*\?)|--[\w-]*(?:password|token|secret)[\w-]*=/;
const MAX_SHOWN_LENGTH = 160;

/** `path` holds the keys from the document root, without list indexes. */
export function mayShow(path: readonly string[], value: string): boolean {
  if (value.length > MAX_SHOWN_LENGTH || value.includes('\n')) return false;
  // The names of feature gates have words such as `containers` and `token` in them.
  if (path.at(-2) === 'featureGates' && /^(true|false)$/.test(value)) return true;
  if (path.some((key) => wordsOf(key).some((word) => SECRET_WORDS.has(word)))) return false;
  if (SECRET_PARTS.test(value)) return false;
  // Image references hold the schematic id: 64 hexadecimal digits, and public.
  return !SECRET_PATTERN.test(value.replaceAll(/\b[0-9a-f]{64}\b/g, 'id'));
}

/** Redacts a kernel argument's value if it may be secret. URLs carry tokens in their query (`talos.config=`, `siderolink.api=`). */
export function shownArgument(text: string): string {
  const equals = text.indexOf('=');
  if (equals < 0) return text;
  const key = text.slice(0, equals);
  const value = text.slice(equals + 1);
  return mayShow([key], value) && !/[?@]/.test(value) ? text : `${key}=${SECRET}`;
}

function wordsOf(key: string): readonly string[] {
  return key
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^a-z0-9]+/);
}
