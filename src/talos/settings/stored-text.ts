/**
 * The texts that stand for config values in stored data: `ichor-commits` and `ichor-applied` hold their digests, and saved observations the
 * texts. They are a part of those formats, so no result may change. What people are shown is decided in `shown.ts`.
 */
import { counted } from '../../base/plural.ts';
import { isRecord } from '../../base/record.ts';

const SECRET = '(secret)';

/** The text that `ichor-commits` hashes for a value. `path` holds the keys from the document's root. It may hold a secret. */
export function hashedText(path: readonly string[], value: unknown): string {
  const summary = summaryText(path, value);
  if (value === undefined || value === null || value === '') return summary;
  if (typeof value === 'object' && !summary.startsWith('(')) return summary;

  const isClaim = typeof value === 'string' && isClaimFlag(path) && isStoredWhole([], value);
  const content = isClaim ? value : contentText(path, value);

  return content === SECRET ? summary : content;
}

/** A kernel argument as it is observed, recorded and shown. URLs carry tokens in their query (`talos.config=`, `siderolink.api=`). */
export function shownArgument(text: string): string {
  const equals = text.indexOf('=');
  if (equals < 0) return text;

  const key = text.slice(0, equals);
  const value = text.slice(equals + 1);

  return isStoredWhole([key], value) && !/[?@]/.test(value) ? text : `${key}=${SECRET}`;
}

/** True if a single value stands for itself. */
export function isStoredWhole(path: readonly string[], value: string): boolean {
  if (value.length > 160 || value.includes('\n')) return false;
  if (path.at(-2) === 'featureGates' && /^(true|false)$/.test(value)) return true;

  return (
    !isSecretPath(path) && !SECRET_PARTS.test(value) && !KEY_LIKE.test(value.replaceAll(/\b[0-9a-f]{64}\b/g, 'id'))
  );
}

function summaryText(path: readonly string[], value: unknown): string {
  if (path.includes('inlineManifests') && typeof value === 'object')
    return [value]
      .flat()
      .map((manifest) => (isRecord(manifest) ? String(manifest['name']) : '?'))
      .join(', ');

  if (Array.isArray(value)) {
    const isSimple = value.every((item) => typeof item === 'string' && isStoredWhole(path, item));
    return isSimple ? JSON.stringify(value) : `(list of ${value.length})`;
  }

  if (!isRecord(value)) return isStoredWhole(path, String(value)) ? String(value) : SECRET;

  const entries = Object.entries(value);
  const isSimple =
    entries.length <= 3 &&
    entries.every(
      ([key, inner]) => (typeof inner !== 'object' || inner === null) && isStoredWhole([...path, key], String(inner)),
    );

  return isSimple
    ? `{${entries.map(([key, inner]) => `${key}: ${String(inner)}`).join(', ')}}`
    : `(${entries.map(([key]) => key).join(', ')})`;
}

function contentText(path: readonly string[], value: unknown): string {
  if (typeof value !== 'object' || value === null) return scalarText(path, value);

  const below = withoutContainers([...path, '']);

  if (Array.isArray(value)) {
    if (path.at(-1) === 'command' && isContainerList(path.at(-2))) return commandText(path, value);

    const isListed = path.at(-1) === 'extraManifests' || isPublicField(path, '') || !isSecretPath(below.slice(0, -1));
    return isListed ? `[${value.map((item) => contentText(path, item)).join(', ')}]` : SECRET;
  }

  if (isSecretPath(below)) return SECRET;

  const entries = isRecord(value) ? Object.entries(value) : [];
  return `{${entries.map(([key, inner]) => `${key}: ${contentText([...path, key], inner)}`).join(', ')}}`;
}

function scalarText(path: readonly string[], value: unknown): string {
  const text = String(value);
  if (!isWholeInContent(path, text)) return urlText(path, text) ?? fileText(path, text) ?? SECRET;

  const isMode = typeof value === 'number' && /^(permissions|mode|defaultMode)$/.test(path.at(-1) ?? '');
  return isMode ? `0o${value.toString(8)}` : text || '""';
}

function isWholeInContent(path: readonly string[], text: string): boolean {
  const isDisk = path.at(-2) === 'diskSelector' || path.join('.') === 'machine.install.disk';
  if (/^(true|false)$/.test(text) || (isDisk && !text.includes('\n'))) return true;

  return isStoredWhole(withoutContainers(isPublicField(path, text) ? path.slice(0, -1) : path), text);
}

function commandText(path: readonly string[], [program, ...rest]: readonly unknown[]): string {
  const isPlain =
    typeof program === 'string' && /^[\w./-]+$/.test(program) && isStoredWhole(path.slice(0, -2), program);

  return isPlain ? `[${program}${rest.length === 0 ? '' : `, ${SECRET}`}]` : SECRET;
}

function fileText(path: readonly string[], text: string): string | undefined {
  const lines = text.replace(/\n$/, '').split('\n');

  return /^(contents?|manifest)$/.test(path.at(-1) ?? '') ? `(${counted(lines.length, 'line')}, not shown)` : undefined;
}

function urlText(path: readonly string[], text: string): string | undefined {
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

function isClaimFlag(path: readonly string[]): boolean {
  return path.at(-2) === 'extraArgs' && /^oidc-username-(claim|prefix)$/.test(path.at(-1) ?? '');
}

function isPublicField(path: readonly string[], value: string): boolean {
  const [owner = '', key = ''] = path.slice(-2);
  if (/^(topologyKey|matchLabelKeys|mismatchLabelKeys)$/.test(key)) return true;
  if (key === 'key') return /^(matchExpressions|matchFields|tolerations|taints|registerWithTaints)$/.test(owner);
  if (/(-file|File)$/.test(key)) return /^\/(etc|var|system|usr)\/[\w./-]+$/.test(value);
  return /(-ttl|TTL|-expiration|-duration)$/.test(key) && /^(\d+[hms])+$/.test(value);
}

function withoutContainers(path: readonly string[]): readonly string[] {
  return path.filter((key, index) => !(isContainerList(key) && PUBLIC_IN_CONTAINER.test(path[index + 1] ?? '-')));
}

function isContainerList(key: string | undefined): boolean {
  return key === 'containers' || key === 'initContainers';
}

function isSecretPath(path: readonly string[]): boolean {
  return path.some((key, index) => {
    const words = key
      .replaceAll(/([a-z0-9])([A-Z])/g, '$1 $2')
      .toLowerCase()
      .split(/[^a-z0-9]+/);

    return words.some((word) => SECRET_WORD.test(word)) && !(key === 'username' && index < path.length - 1);
  });
}

const SECRET_WORD =
  /^(keys?|secrets?|token|password|passphrase|auth|credentials|crt|ca|contents?|env|environment|variables|containers|headers|username|identity|manifests)$/;
const PUBLIC_IN_CONTAINER = /^(|name|image|imagePullPolicy|ports|resources|securityContext|volumeMounts)$/;
const KEY_LIKE = /-----BEGIN|(?=[A-Za-z0-9+/_=-]*\d)(?=[A-Za-z0-9+/_=-]*[A-Za-z])[A-Za-z0-9+/_=-]{40,}/;
const SECRET_PARTS = /:\/\/(?:[^/\s]*@|\S*\?)|--[\w-]*(?:password|token|secret)[\w-]*=/;
