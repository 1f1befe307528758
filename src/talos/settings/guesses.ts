/**
 * The guesses at which values of a machine config look secret, by their keys and their content. They are frozen: the record
 * `ichor-commits` hashes their results, so after a change it would miss a reversal. Only `shown.ts` imports them. To hide a setting, give it a row in the table.
 */
import { groupBy } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { isRecord } from '../../base/record.ts';

export const SECRET = '(secret)';

const MAX_SHOWN_LENGTH = 160;

export interface Verdicts {
  /** The verdict of the table on a single value. No guess can lift a refusal. */
  readonly mayLeave: (path: readonly string[], value: unknown) => boolean;
  /** True if the names on the path say nothing about the value, so that only its content is judged. Never true for a digest. */
  readonly ignoresNames: (path: readonly string[]) => boolean;
}

function judgedNames(path: readonly string[], table: Verdicts): readonly string[] {
  return table.ignoresNames(path) ? [] : path;
}

/** `path` holds the keys from the document root, without list indexes. */
export function mayShow(path: readonly string[], value: string): boolean {
  if (value.length > MAX_SHOWN_LENGTH || value.includes('\n')) return false;
  // The names of feature gates have words such as `containers` and `token` in them.
  if (path.at(-2) === 'featureGates' && /^(true|false)$/.test(value)) return true;
  return !isSecretPath(path) && !mayBeSecretValue(value);
}

/** A `username` with keys below it is no login: it says which claim of a token names the user. */
function isSecretPath(path: readonly string[]): boolean {
  return path.some((key, index) => mayContainSecrets(key) && !(key === 'username' && index < path.length - 1));
}

/** The API server's flags that say how a token names its user. They look like logins to `mayShow`, whose result `ichor-commits` hashes. */
function isClaimFlag(path: readonly string[]): boolean {
  return path.at(-2) === 'extraArgs' && /^oidc-username-(claim|prefix)$/.test(path.at(-1) ?? '');
}

/** Like `mayShow`, plus what a reviewer needs and that function must go on hiding, since `ichor-commits` hashes its result. */
export function mayReview(path: readonly string[], value: string): boolean {
  if (/^(true|false)$/.test(value) || (isDiskSelector(path) && !value.includes('\n'))) return true;
  return mayShow(withoutContainers(isPublicField(path, value) ? path.slice(0, -1) : path), value);
}

/** Fields whose names only sound secret: the key of a label, and a flag that names a file or a duration. */
function isPublicField(path: readonly string[], value: string): boolean {
  const [owner = '', key = ''] = path.slice(-2);
  if (/^(topologyKey|matchLabelKeys|mismatchLabelKeys)$/.test(key)) return true;
  if (key === 'key') return /^(matchExpressions|matchFields|tolerations|taints|registerWithTaints)$/.test(owner);
  if (/(-file|File)$/.test(key)) return /^\/(etc|var|system|usr)\/[\w./-]+$/.test(value);
  return /(-ttl|TTL|-expiration|-duration)$/.test(key) && /^(\d+[hms])+$/.test(value);
}

/** A single value for a reviewer: itself, the part of it that is no secret, or `SECRET`. */
function shownValue(path: readonly string[], value: unknown, table: Verdicts): string {
  const text = String(value);
  if (!table.mayLeave(path, value)) return shownFile(path, text) ?? SECRET;
  if (!mayReview(judgedNames(path, table), text)) return shownUrl(path, text) ?? shownFile(path, text) ?? SECRET;
  return typeof value === 'number' && /^(permissions|mode|defaultMode)$/.test(path.at(-1) ?? '')
    ? `0o${value.toString(8)}`
    : text || '""';
}

/** Keeps a URL's host, the versions in its path and the name of a manifest. Its login, its query and any other folder may be a token. */
function shownUrl(path: readonly string[], text: string): string | undefined {
  const [, scheme, host = '', rest = ''] =
    /^(https?):\/\/(?:[^/?#\s]*@)?([\w.:-]+)((?:[/?#][^@\s]*)?)$/.exec(text) ?? [];
  const isSecret = isSecretPath(path.filter((key) => !/^(extraManifests|manifests)$/.test(key)));
  if (scheme === undefined || isSecret || /[a-z\d]{16}/i.test(host.replaceAll('githubusercontent', '')))
    return undefined;

  const parts = rest
    .replace(/[?#].*/, '')
    .split('/')
    .slice(1);
  const isPlain = (part: string, index: number): boolean =>
    /^v?\d{1,4}(\.\d{1,4}){1,2}(-(alpha|beta|rc)\.?\d*)?$/.test(part) ||
    (index === parts.length - 1 && /^[a-z]{1,15}([-_.][a-z]{1,15})*\.(ya?ml|json)$/.test(part));
  const shown = parts.map((part, index) => (isPlain(part, index) ? `/${part}` : '/…')).join('');

  return `${scheme}://${host}${shown.replaceAll(/(\/…)+/g, '/…')}${/[?#]/.test(rest) ? '?…' : ''}`;
}

function shownFile(path: readonly string[], text: string): string | undefined {
  return isFileText(path) ? `(${counted(linesOf(text).length, 'line')}, not shown)` : undefined;
}

/** The text of a file or of a manifest. A key or a certificate is not measured. */
function isFileText(path: readonly string[]): boolean {
  return /^(contents?|manifest)$/.test(path.at(-1) ?? '');
}

function linesOf(text: string): readonly string[] {
  return text.replace(/\n$/, '').split('\n');
}

/** `2 lines added, 1 removed` for a changed file. */
export function changedLinesText(path: readonly string[], from: unknown, to: unknown): string | undefined {
  if (!isFileText(path) || typeof from !== 'string' || typeof to !== 'string') return undefined;

  const left = new Map([...groupBy(linesOf(from), String)].map(([line, alike]) => [line, [...alike]]));
  const added = linesOf(to).filter((line) => left.get(line)?.pop() === undefined).length;
  const removed = [...left.values()].flat().length;

  return added + removed === 0
    ? 'the same lines in another order, or another end'
    : `${counted(added, 'line')} added, ${removed} removed`;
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

function isContainerList(key: string | undefined): boolean {
  return key === 'containers' || key === 'initContainers';
}

/** Shows only the program, since any argument may be a password. */
function shownCommand(path: readonly string[], [program, ...rest]: readonly unknown[], table: Verdicts): string {
  if (!table.mayLeave(path, program)) return SECRET;

  const isPlain = typeof program === 'string' && /^[\w./-]+$/.test(program) && mayShow(path.slice(0, -2), program);
  return isPlain ? `[${program}${rest.length === 0 ? '' : `, ${SECRET}`}]` : SECRET;
}

/** A value on one line, with `SECRET` for each part that may be one. Nothing is escaped, so that the redactor finds the values that it knows. */
export function guessedContent(path: readonly string[], value: unknown, table: Verdicts): string {
  if (typeof value === 'string' && isClaimFlag(path) && mayShow([], value) && table.mayLeave(path, value)) return value;

  return contentText(path, value, table);
}

function contentText(path: readonly string[], value: unknown, table: Verdicts): string {
  if (typeof value !== 'object' || value === null) return shownValue(path, value, table);

  const below = withoutContainers([...path, '']);

  if (Array.isArray(value)) {
    if (table.ignoresNames(path)) return `[${value.map((item) => contentText(path, item, table)).join(', ')}]`;
    if (path.at(-1) === 'command' && isContainerList(path.at(-2))) return shownCommand(path, value, table);

    const isListed = path.at(-1) === 'extraManifests' || isPublicField(path, '') || !isSecretPath(below.slice(0, -1));
    return isListed ? `[${value.map((item) => contentText(path, item, table)).join(', ')}]` : SECRET;
  }

  if (isSecretPath(below)) return SECRET;

  const entries = isRecord(value) ? Object.entries(value) : [];
  return `{${entries.map(([key, inner]) => `${key}: ${contentText([...path, key], inner, table)}`).join(', ')}}`;
}

/** A value for `from` and `to`. Maps and lists are summarised, unless they are simple and cannot contain a secret. */
export function guessedSummary(path: readonly string[], value: unknown, table: Verdicts): string {
  const isShown = (keys: readonly string[], leaf: unknown): boolean =>
    table.mayLeave(keys, leaf) && mayShow(judgedNames(keys, table), String(leaf));

  if (path.includes('inlineManifests') && typeof value === 'object') return manifestNames(value);

  if (Array.isArray(value)) {
    const isSimple = value.every((item) => typeof item === 'string' && isShown(path, item));
    return isSimple ? JSON.stringify(value) : `(list of ${value.length})`;
  }

  if (!isRecord(value)) return isShown(path, value) ? String(value) : SECRET;

  const entries = Object.entries(value);
  const isSimple =
    entries.length <= 3 &&
    entries.every(([key, inner]) => (typeof inner !== 'object' || inner === null) && isShown([...path, key], inner));

  return isSimple
    ? `{${entries.map(([key, inner]) => `${key}: ${String(inner)}`).join(', ')}}`
    : `(${entries.map(([key]) => key).join(', ')})`;
}

/** Shows only the manifests' names, since their contents may be secret. */
function manifestNames(value: unknown): string {
  const names = [value].flat().map((manifest) => (isRecord(manifest) ? String(manifest['name']) : '?'));
  return names.join(', ');
}

/** The name of its kind counts as a key of a whole document. */
export function mayShowDocument(kind: string): boolean {
  return !mayContainSecrets(kind);
}

/** Redacts a kernel argument's value if it may be secret. URLs carry tokens in their query (`talos.config=`, `siderolink.api=`). */
export function shownArgument(text: string): string {
  const equals = text.indexOf('=');
  if (equals < 0) return text;
  const key = text.slice(0, equals);
  const value = text.slice(equals + 1);
  return mayShow([key], value) && !/[?@]/.test(value) ? text : `${key}=${SECRET}`;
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
