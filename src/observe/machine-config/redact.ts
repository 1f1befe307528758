/**
 * Decides which machine config values may be shown. A patch can put a secret anywhere, so a value is shown only if neither its path nor its
 * content suggests one.
 */
import { mayBeSecretValue, mayContainSecrets } from '../../base/secret-guesses.ts';

export const SECRET = '(secret)';

const MAX_SHOWN_LENGTH = 160;

/** `path` holds the keys from the document root, without list indexes. */
export function mayShow(path: readonly string[], value: string): boolean {
  if (value.length > MAX_SHOWN_LENGTH || value.includes('\n')) return false;
  // The names of feature gates have words such as `containers` and `token` in them.
  if (path.at(-2) === 'featureGates' && /^(true|false)$/.test(value)) return true;
  return !path.some(mayContainSecrets) && !mayBeSecretValue(value);
}

/** Redacts a kernel argument's value if it may be secret. URLs carry tokens in their query (`talos.config=`, `siderolink.api=`). */
export function shownArgument(text: string): string {
  const equals = text.indexOf('=');
  if (equals < 0) return text;
  const key = text.slice(0, equals);
  const value = text.slice(equals + 1);
  return mayShow([key], value) && !/[?@]/.test(value) ? text : `${key}=${SECRET}`;
}
