/**
 * Guesses at what the table of settings cannot know: the names that users choose, such as flags and the keys within a pod, and the shape of a
 * value. A guess can only hide a value. To hide a field of Talos, give it a row in the table.
 */

const MAX_SHOWN_LENGTH = 160;

/** True unless a single value looks secret. `path` holds the keys from the document's root, without list indexes. */
export function looksPublic(path: readonly string[], value: string): boolean {
  if (value.includes('\n')) return false;
  if (/^(true|false)$/.test(value) || isDiskSelector(path)) return true;
  if (value.length > MAX_SHOWN_LENGTH || mayBeSecretValue(value)) return false;

  return isClaimFlag(path) || !isSecretPath(withoutContainers(isPublicField(path, value) ? path.slice(0, -1) : path));
}

/** True if even the length of this list is better hidden. */
export function isSecretList(path: readonly string[]): boolean {
  if (path.at(-1) === 'extraManifests' || isPublicField(path, '')) return false;

  return isSecretPath(withoutContainers([...path, '']).slice(0, -1));
}

/** True if even the keys of this map are better hidden. */
export function isSecretMap(path: readonly string[]): boolean {
  return isSecretPath(withoutContainers([...path, '']));
}

/** A `username` with keys below it is no login: it says which claim of a token names the user. */
export function isSecretPath(path: readonly string[]): boolean {
  return path.some((key, index) => mayContainSecrets(key) && !(key === 'username' && index < path.length - 1));
}

/** The API server's flags that say how a token names its user. They only sound like logins. */
function isClaimFlag(path: readonly string[]): boolean {
  return path.at(-2) === 'extraArgs' && /^oidc-username-(claim|prefix)$/.test(path.at(-1) ?? '');
}

/** Fields whose names only sound secret: the key of a label, and a flag that names a file or a duration. */
function isPublicField(path: readonly string[], value: string): boolean {
  const [owner = '', key = ''] = path.slice(-2);
  if (/^(topologyKey|matchLabelKeys|mismatchLabelKeys)$/.test(key)) return true;
  if (key === 'key') return /^(matchExpressions|matchFields|tolerations|taints|registerWithTaints)$/.test(owner);
  if (/(-file|File)$/.test(key)) return /^\/(etc|var|system|usr)\/[\w./-]+$/.test(value);
  return /(-ttl|TTL|-expiration|-duration)$/.test(key) && /^(\d+[hms])+$/.test(value);
}

/** A selector can be long, and the id of a disk looks like a key. */
export function isDiskSelector(path: readonly string[]): boolean {
  return path.at(-2) === 'diskSelector' || path.join('.') === 'machine.install.disk';
}

/** The empty key stands for the container as a whole. */
const PUBLIC_IN_CONTAINER = /^(|name|image|imagePullPolicy|ports|resources|securityContext|volumeMounts)$/;

/** Drops `containers` from the path of a part that holds no secret, unlike arguments and variables. */
function withoutContainers(path: readonly string[]): readonly string[] {
  return path.filter((key, index) => !(isContainerList(key) && PUBLIC_IN_CONTAINER.test(path[index + 1] ?? '-')));
}

export function isContainerList(key: string | undefined): boolean {
  return key === 'containers' || key === 'initContainers';
}

/** The name of its kind counts as a key of a whole document. */
export function mayShowDocument(kind: string): boolean {
  return !mayContainSecrets(kind);
}

/** A wide guess for a key of a machine config and everything below it. */
function mayContainSecrets(key: string): boolean {
  return wordsOf(key).some((word) => SECRET_WORDS.has(word));
}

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

function wordsOf(key: string): readonly string[] {
  return key
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^a-z0-9]+/);
}

/** A wide guess for a value of a machine config. */
function mayBeSecretValue(value: string): boolean {
  // Image references hold the schematic id: 64 hexadecimal digits, and public.
  return SECRET_PARTS.test(value) || KEY_LIKE.test(value.replaceAll(/\b[0-9a-f]{64}\b/g, 'id'));
}

/** A PEM block, or a long run of letters and digits that no name or version has. */
const KEY_LIKE = /-----BEGIN|(?=[A-Za-z0-9+/_=-]*\d)(?=[A-Za-z0-9+/_=-]*[A-Za-z])[A-Za-z0-9+/_=-]{40,}/;
/** A URL with a user or a query (`https://me:password@proxy`, `?jointoken=`), or an argument such as `--admin-password=`. */
const SECRET_PARTS = /:\/\/(?:[^/\s]*@|\S*\?)|--[\w-]*(?:password|token|secret)[\w-]*=/;
