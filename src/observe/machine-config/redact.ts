/**
 * Decides which machine config values may be shown. A patch can put a secret anywhere, so a value is shown only if neither its path nor its
 * content suggests one.
 */
import { groupBy } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { isRecord } from '../../base/record.ts';
import { mayBeSecretValue, mayContainSecrets } from '../../base/secret-guesses.ts';

export const SECRET = '(secret)';

const MAX_SHOWN_LENGTH = 160;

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

/** The API server's flags that say how a token names its user. They look like logins to `mayShow`, whose result saved plans hash. */
export function isClaimFlag(path: readonly string[]): boolean {
  return path.at(-2) === 'extraArgs' && /^oidc-username-(claim|prefix)$/.test(path.at(-1) ?? '');
}

/** Like `mayShow`, plus what a reviewer needs and that function must go on hiding, since saved plans hash its result. */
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
function shownValue(path: readonly string[], value: unknown): string {
  const text = String(value);
  if (!mayReview(path, text)) return shownUrl(path, text) ?? shownFile(path, text) ?? SECRET;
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
function shownCommand(path: readonly string[], [program, ...rest]: readonly unknown[]): string {
  const isPlain = typeof program === 'string' && /^[\w./-]+$/.test(program) && mayShow(path.slice(0, -2), program);
  return isPlain ? `[${program}${rest.length === 0 ? '' : `, ${SECRET}`}]` : SECRET;
}

/** A value on one line, with `SECRET` for each part that may be one. Nothing is escaped, so that the redactor finds the values that it knows. */
export function shownContent(path: readonly string[], value: unknown): string {
  if (typeof value !== 'object' || value === null) return shownValue(path, value);
  if (Array.isArray(value) && path.at(-1) === 'command' && isContainerList(path.at(-2)))
    return shownCommand(path, value);
  if (Array.isArray(value) && (path.at(-1) === 'extraManifests' || isPublicField(path, '')))
    return `[${value.map((item) => shownContent(path, item)).join(', ')}]`;
  const below = withoutContainers([...path, '']);
  if (isSecretPath(Array.isArray(value) ? below.slice(0, -1) : below)) return SECRET;
  if (Array.isArray(value)) return `[${value.map((item) => shownContent(path, item)).join(', ')}]`;
  const entries = isRecord(value) ? Object.entries(value) : [];
  return `{${entries.map(([key, inner]) => `${key}: ${shownContent([...path, key], inner)}`).join(', ')}}`;
}

/** Redacts a kernel argument's value if it may be secret. URLs carry tokens in their query (`talos.config=`, `siderolink.api=`). */
export function shownArgument(text: string): string {
  const equals = text.indexOf('=');
  if (equals < 0) return text;
  const key = text.slice(0, equals);
  const value = text.slice(equals + 1);
  return mayShow([key], value) && !/[?@]/.test(value) ? text : `${key}=${SECRET}`;
}
