/** Writes the values of a machine config for people, without the parts that the table or a guess hides. */
import { groupBy } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { isRecord } from '../../base/record.ts';
import { isContainerList, isSecretList, isSecretMap, isSecretPath, looksPublic } from './guesses.ts';

export const SECRET = '(secret)';

export interface Verdicts {
  /** The verdict of the table on a single value. No guess can lift a refusal. */
  readonly mayLeave: (path: readonly string[], value: unknown) => boolean;
  /** True if the names on the path say nothing about the value, so that only its content is judged. */
  readonly ignoresNames: (path: readonly string[]) => boolean;
}

/** A value for `from` and `to`. Maps and lists are summarised, unless they are simple and cannot contain a secret. */
export function summaryText(path: readonly string[], value: unknown, table: Verdicts): string {
  const isShown = (keys: readonly string[], leaf: unknown): boolean =>
    table.mayLeave(keys, leaf) && looksPublic(judgedNames(keys, table), String(leaf));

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

/** A value on one line, with `SECRET` for each part that may be one. Nothing is escaped, so that the redactor finds the values that it knows. */
export function contentText(path: readonly string[], value: unknown, table: Verdicts): string {
  if (typeof value !== 'object' || value === null) return shownValue(path, value, table);

  if (Array.isArray(value)) {
    if (table.ignoresNames(path)) return `[${value.map((item) => contentText(path, item, table)).join(', ')}]`;
    if (path.at(-1) === 'command' && isContainerList(path.at(-2))) return shownCommand(path, value, table);

    return isSecretList(path) ? SECRET : `[${value.map((item) => contentText(path, item, table)).join(', ')}]`;
  }

  if (isSecretMap(path)) return SECRET;

  const entries = isRecord(value) ? Object.entries(value) : [];
  return `{${entries.map(([key, inner]) => `${key}: ${contentText([...path, key], inner, table)}`).join(', ')}}`;
}

/** A single value for a reviewer: itself, the part of it that is no secret, or `SECRET`. */
function shownValue(path: readonly string[], value: unknown, table: Verdicts): string {
  const text = String(value);
  if (!table.mayLeave(path, value)) return shownFile(path, text) ?? SECRET;
  if (!looksPublic(judgedNames(path, table), text)) return shownUrl(path, text) ?? shownFile(path, text) ?? SECRET;
  return typeof value === 'number' && /^(permissions|mode|defaultMode)$/.test(path.at(-1) ?? '')
    ? `0o${value.toString(8)}`
    : text || '""';
}

function judgedNames(path: readonly string[], table: Verdicts): readonly string[] {
  return table.ignoresNames(path) ? [] : path;
}

/** Shows only the program, since any argument may be a password. */
function shownCommand(path: readonly string[], [program, ...rest]: readonly unknown[], table: Verdicts): string {
  if (!table.mayLeave(path, program)) return SECRET;

  const isPlain = typeof program === 'string' && /^[\w./-]+$/.test(program) && looksPublic(path.slice(0, -2), program);
  return isPlain ? `[${program}${rest.length === 0 ? '' : `, ${SECRET}`}]` : SECRET;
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
