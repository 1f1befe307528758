/**
 * All guesses at secrets, by name and by shape. They are the second net, for values that Ichor never resolved; the redactor knows the others
 * exactly. A guess that raises a finding is narrow, and one that only hides a value is wide.
 */

/** Matches whole key names such as `privateKey` and `access_token`, but not `secretName` or `keyFile`, which only refer to a secret. */
export function isSecretKey(key: string): boolean {
  return SECRET_KEY.test(key);
}

/** Matches variable names such as `TS_AUTHKEY` and `DB_PASS`. */
export function isSecretVariable(name: string): boolean {
  return SECRET_VARIABLE.test(name);
}

/**
 * Matches any key that holds a secret: `adminPassword`, `db_password`, `DB_PASS`. Excludes keys that only name something: `existingSecret`,
 * `topologyKey`, a toleration's `key`.
 */
export function isSecretWord(key: string): boolean {
  return isSecretKey(key) || (/^[A-Z][A-Z0-9_]*$/.test(key) ? isSecretVariable(key) : SECRET_WORD.test(key));
}

const SECRET_KEY =
  /^(?:(?:auth|api|access|private|preshared|identity|unique|join|client|bootstrap|encryption)[-_]?)*(?:secret|token|pass|passwd|password|passphrase|credentials?|(?:auth|preauth|api|access|private|preshared|encryption)[-_]?key)$/i;
const SECRET_VARIABLE =
  /(?:TOKEN|SECRET|PASSWORD|PASSWD|PASSPHRASE|CREDENTIALS?|(?:AUTH|API|ACCESS|PRIVATE|SECRET)_?KEY|(?:^|_)PASS|(?<!PUBLIC)(?:^|_)KEY)$/i;
const SECRET_WORD =
  /(?:password|passwd|passphrase|token)$|(?:cookie|session|jwt|shared|signing|webhook)[-_.]?secret$|(?:^|[-_.])secret[-_]key$/i;

/** A wide guess for the key of a single value, which a message then does not quote. */
export function mayNameSecret(key: string): boolean {
  return /key|secret|token|passw|pass$|passphrase|credential/i.test(key);
}

/** A guess for a Helm value, given its dotted name. */
export function isSecretChartValue(name: string, text: string): boolean {
  return (
    /(private|secret|access|api|cert)[-_]?key$|client[-_]?secret$|(^|\.)(auth|authorization|headers)$/i.test(name) ||
    /\b(ca|tls|certificateSecret)\b.*\.key$/.test(name) ||
    /\b(Bearer|Basic) [\w+/]|\bbindPW: *\S|https:\/\/hooks\./.test(text)
  );
}

/** Matches a URL with a user name, which may be a token, or with a secret in its query. */
export function hasSecretUrl(text: string): boolean {
  return /:\/\/[^/@\s]+@|[?&][^=&\s]*(?:token|secret|passw)[^=&\s]*=/i.test(text);
}

/** A wide guess for a kernel argument or META value that is about to be published. */
export function mentionsSecret(text: string): boolean {
  return SECRET_MENTION.test(text) || hasSecretUrl(text) || RANDOM_TEXT.test(text);
}

const SECRET_MENTION = /token|secret|passw|passphrase|credential|private|(?:auth|api|access|join)[-_.]?key/i;
/** Matches a likely hash, key or token: a long run of mixed letters and digits. */
const RANDOM_TEXT = /(?=[A-Za-z+/]*\d)(?=[\d+/]*[A-Za-z])[A-Za-z\d+/]{32,}/;

/** True if a file's text assigns a token or a password to a key. */
export function assignsSecret(text: string): boolean {
  return TOKEN.test(text) || PASSWORD.test(text);
}

const TOKEN =
  /(?:token|secret|(?:private|preshared|auth|api|access)[_-]?key)["']?[ \t]*[:=][ \t]*["']?(?=[\w+/.=-]{0,200}\d)[\w+/.=-]{16}/i;
const PASSWORD = /(?:password|passphrase)["']?[ \t]*[:=][ \t]*["']?(?![$<{|>])[^\s"']{6}/i;

/** Replaces the logins and tokens that a message or log line quotes. Placeholders such as `token=${TOKEN}` stay. */
export function replaceQuotedSecrets(text: string, replacement: string): string {
  if (!/@|=|":|Bearer |Basic |tskey-|AGE-SECRET|eyJ/.test(text)) return text;
  const rest = QUOTED_SECRETS.reduce((left, pattern) => left.replaceAll(pattern, `$1${replacement}`), text);
  return rest.replaceAll(ASSIGNED_SECRET, (whole: string, key: string, at: number) =>
    namesSecretObject(rest, at) ? whole : key + replacement,
  );
}

/** True where a Kubernetes log names a Secret, as in `secret="media/plex-claim"`. `client_secret=` or an unquoted value is never such a name. */
function namesSecretObject(text: string, at: number): boolean {
  const field = /(?<=^|\s)secret=\\?"[a-z\d][a-z\d-]{0,62}\/[a-z\d][a-z\d.-]{0,252}\\?"/y;
  field.lastIndex = at;
  return field.test(text);
}

/** The first group is the text before the secret. */
const QUOTED_SECRETS: readonly RegExp[] = [
  // The user of an SSH URL is never a token.
  /((?<!ssh):\/\/|ssh:\/\/[^/\s"@:]+:)(?!USER\b)[^/\s"]+(?=@)/g,
  /\b(Bearer |Basic )(?![a-z]+\b(?![+/=-]))[\w+/.=-]{8,}/g,
  /()\b(?:tskey-[a-z]+-[\w-]{6,}|AGE-SECRET-KEY-[\w-]{20,}|eyJ[\w-]+\.[\w-]+\.[\w-]+)/g,
];
const ASSIGNED_SECRET =
  /((?:password|passwd|token|secret|api_?key|authkey|signature)(?:=\\?"?|\\?": ?\\?"))(?![(<$…]|true\b|false\b)[^\s&"`\\]+/gi;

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
