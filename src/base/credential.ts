/** Reads a token, password or key as people save and paste it. A value that works as it stands is returned unchanged. No error quotes it. */
import { IchorError } from './errors.ts';

/** A `token` never has white space around it, while a `password` may. Only an `ssh-key-with-passphrase` may be encrypted. */
export type CredentialKind = 'token' | 'password' | 'ssh-key' | 'ssh-key-with-passphrase' | 'age-key';

/** The limit for any secret value. A variable may hold a whole manifest. */
export const MAX_SECRET_BYTES: number = 4 * 1024 * 1024;
/** An RSA key of 16,384 bits has 13 KiB. */
const MAX_CREDENTIAL_BYTES = 64 * 1024;

/** The value was read, and cannot work. */
export class CredentialError extends IchorError {
  constructor(message: string, hint: string) {
    super('secret-unavailable', message, { hint });
  }
}

/** Returns the value to send. `named` is the subject of an error, such as `the token`. */
export function parseCredential(kind: CredentialKind, text: string, named: string): string {
  refuseLarger(MAX_CREDENTIAL_BYTES, text, named);
  if (text.trim() === '') throw new CredentialError(`${named} is empty`, 'Give a value that is not empty.');
  if (kind === 'age-key') return parseAgeKeys(text, named);
  if (kind === 'token' || kind === 'password') return parsePassword(kind === 'token' ? text.trim() : text, named);

  const key = parseSshKey(text, named);
  if (kind === 'ssh-key' && hasPassphrase(key))
    throw new CredentialError(
      `${named} has a passphrase`,
      'Use a key without one. `ssh-keygen -p -f FILE` removes it.',
    );

  return key;
}

export function refuseLarger(maxBytes: number, text: string, named: string): void {
  if (Buffer.byteLength(text) > maxBytes)
    throw new CredentialError(`${named} is larger than ${maxBytes / 1024} KiB`, 'Is that the value you mean?');
}

/** True for the forms in which GitHub, GitLab, Gitea and Forgejo issue tokens. */
export function isToken(text: string): boolean {
  return /^(?:(?:gh[a-z]_|github_pat_|glpat-|gldt-)[\w.-]{8,}|[\da-f]{40})$/.test(text);
}

/** What a shell, an environment file, YAML or an HTTP header puts before a token. A base64 value may end in `=`, so one must follow. */
const TOKEN_PREFIX =
  /^(?:(?:(?:export|set|declare -x) +|\$env:)\w+ *=|(?:set(?:x|env| -[a-zA-Z]+)) +\w+ |(?:\w+_)?(?:token|pat|password|secret|key) *(?:=|: )|(?:(?:authorization|private-token): *)?(?:bearer|token) |private-token:) *(?=[^=\s])/i;

/** The value without the line around it. Only a guess, since a password may have any form. */
export function unwrapped(text: string): string {
  // Web pages add zero-width characters, and `echo` on Windows keeps its quotes.
  const line = unquoted(text.replaceAll(/\p{Cf}/gu, '').trim());
  if (!TOKEN_PREFIX.test(line)) return line;
  return unquoted(line.replace(TOKEN_PREFIX, '').replace(/;?(?:\s+#.*)?$/, ''));
}

function unquoted(text: string): string {
  return text.replace(/^["'`“‘](.+)["'`”’]$/, '$1');
}

/** True if a value that should be a token has characters which no Git server puts into one. */
export function isMoreThanToken(text: string): boolean {
  return /[\s"'`:$<>]|=[^=]/.test(text);
}

/** Removes what was saved along with a password. Spaces alone stay, unless they surround a token: they may be a part of it. */
export function barePassword(text: string): string {
  const token = unwrapped(text);
  if (isToken(token)) return token;
  return /[\r\n\uFEFF]/.test(text) && !isKeyFile(text) ? text.trim() : text;
}

/** Google's registries take a service account's key file as the password, as JSON or in base64. */
function isKeyFile(text: string): boolean {
  return /^\s*(?:\{\s*"|ewog)/.test(text);
}

function parsePassword(text: string, named: string): string {
  const password = barePassword(text);
  if (!/[\r\n]/.test(password) || isKeyFile(password)) return password;
  throw new CredentialError(
    `${named} ${password.includes('PRIVATE KEY-----') ? 'is a private key' : 'has several lines'}`,
    'Give only the token or password, on one line.',
  );
}

function parseSshKey(text: string, named: string): string {
  const [begin] = /-----BEGIN [A-Z ]*PRIVATE KEY-----/.exec(text) ?? [];
  if (begin === undefined) throw noSshKey(text, named);

  const end = begin.replace('BEGIN', 'END');
  if (!text.includes(end))
    throw new CredentialError(`${named} is cut off`, 'Copy the whole key, with its BEGIN and END lines.');

  // Go's PEM reader only needs each of the two marks on a line of its own.
  const lines = text.split('\n').map((line) => line.trimEnd());
  if (lines.includes(begin) && lines.includes(end)) return text;

  const body = text.slice(text.indexOf(begin) + begin.length, text.indexOf(end)).replaceAll(/\\[nr]/g, '\n');
  // A header of an encrypted PEM key has a space after its colon.
  return [begin, ...(body.match(/\S+(?:(?<=:) \S+)?/g) ?? []), end, ''].join('\n');
}

function noSshKey(text: string, named: string): CredentialError {
  if (text.includes('PuTTY-User-Key-File'))
    return new CredentialError(`${named} is in PuTTY's format`, 'Export it from PuTTYgen as an OpenSSH key.');
  return new CredentialError(
    `${named} ${/^\s*(?:ssh|ecdsa)-|PUBLIC KEY/.test(text) ? 'is a public key' : 'is not a private SSH key'}`,
    'Give the content of the private key file, whose name does not end in .pub.',
  );
}

/** OpenSSH's format names its cipher right after its 15 magic bytes and a length. */
function hasPassphrase(key: string): boolean {
  const [, body] = /BEGIN OPENSSH PRIVATE KEY-----([^-]*)/.exec(key) ?? [];
  if (body === undefined) return /BEGIN ENCRYPTED|4,ENCRYPTED/.test(key);
  return /^(?:aes|chacha|3des)/.test(Buffer.from(body, 'base64').toString('latin1', 19, 25));
}

const AGE_KEY = /^AGE-(?:SECRET-KEY-1[A-Z\d]{58}|SECRET-KEY-PQ-1[A-Z\d]+|PLUGIN-\S+)$/;

/** Flux fails on any line that is not empty, a comment or exactly one key (sops, age/keysource.go). */
function parseAgeKeys(text: string, named: string): string {
  const lines = text.split(/\r?\n|\r$/).filter((line) => line !== '' && !line.startsWith('#'));
  if (lines.length > 0 && lines.every((line) => AGE_KEY.test(line))) return text;

  // A file that was pasted into one line has its key behind its comments.
  const keys: readonly string[] = (lines.join('\n') || text).match(/AGE-(?:SECRET-KEY|PLUGIN)-[\w-]*/g) ?? [];
  if (keys.length > 0 && keys.every((key) => AGE_KEY.test(key))) return keys.join('\n');

  const other = /\bage1/.test(text) ? 'is a public key' : 'is not an age key';
  throw new CredentialError(
    `${named} ${keys.length > 0 ? 'is cut off or damaged' : other}`,
    'Give the whole line that begins with AGE-SECRET-KEY.',
  );
}
