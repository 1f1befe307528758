/** Recognises secrets by their format: keys, and URLs that contain a login or token. */

export interface DetectedSecret {
  readonly text: string;
  /** A suggested variable name, such as `PRIVATE_KEY`. */
  readonly name: string;
  /** Describes the secret in messages, such as `a private key`. */
  readonly what: string;
}

interface SecretPattern extends Omit<DetectedSecret, 'text'> {
  /** The first capture group is the secret. */
  readonly pattern: RegExp;
}

const PRIVATE_KEY = { name: 'PRIVATE_KEY', what: 'a private key' };
const LOGIN = { name: 'PASSWORD', what: 'a login' };

const SECRET_PATTERNS: readonly SecretPattern[] = [
  { ...PRIVATE_KEY, pattern: /(-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----.*?-----END [A-Z0-9 ]*PRIVATE KEY-----)/gs },
  // Base64-encoded PEM, as Talos and Kubernetes store keys. Certificates match too, and are filtered out later.
  { ...PRIVATE_KEY, pattern: /(LS0tLS1CRUdJTi[A-Za-z0-9+/]{40,}=*)/g },
  { name: 'AGE_KEY', what: 'an age key', pattern: /(AGE-SECRET-KEY-[A-Z0-9-]{20,})/g },
  { name: 'TS_AUTHKEY', what: 'a Tailscale key', pattern: /(tskey-[a-z]+-[A-Za-z0-9-]{6,})/g },
  { name: 'TOKEN', what: 'a token', pattern: /[?&](?:join|access|auth)?[-_]?token=([^&\s"']+)/gi },
  { ...LOGIN, pattern: /:\/\/[^/:@\s"']*:([^/@\s"']+)@/g },
  // GitHub and GitLab take a token without a user, too.
  { ...LOGIN, pattern: /:\/\/((?:gh[a-z]_|github_pat_|glpat-)[\w-]+)@/g },
];

export function findSecretsByPattern(text: string): readonly DetectedSecret[] {
  return SECRET_PATTERNS.flatMap(({ pattern, name, what }) =>
    [...text.matchAll(pattern)].flatMap(([, found = '']) =>
      isReferenceText(found) || isCertificate(found) ? [] : [{ text: found, name, what }],
    ),
  );
}

/** True for an empty text, `${NAME}`, `$NAME`, `$(NAME)` or a value redacted with asterisks. */
export function isReferenceText(text: string): boolean {
  return text === '' || /^\$(?:\{[^}]*\}|\w+|\([^)]*\))$/.test(text) || /^\*+$/.test(text);
}

function isCertificate(text: string): boolean {
  return text.startsWith('LS0t') && !Buffer.from(text, 'base64').toString('latin1').includes('PRIVATE KEY');
}
