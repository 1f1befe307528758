/**
 * The one way in which a value of a machine config becomes text for a person or a program. The table decides first, and the guesses are a second
 * net. Values that a reference has filled are known by value, so the redactor removes them afterwards, wherever they are quoted.
 */
import { isRecord } from '../../base/record.ts';
import { mayNameSecret, mentionsSecret } from '../../base/secret-guesses.ts';
import { looksPublic } from './guesses.ts';
import { SYSCTLS } from './rows/host.ts';
import { NODE_ANNOTATIONS, NODE_LABELS, POD_COMMANDS } from './rows/kubelet.ts';
import { anyOf, settingAt } from './setting.ts';
import { isStoredWhole } from './stored-text.ts';
import { visibilityOf } from './table.ts';
import { contentText, SECRET, summaryText, type Verdicts } from './value-text.ts';

export { isDiskSelector, looksPublic, mayShowDocument } from './guesses.ts';
export { shownArgument } from './stored-text.ts';
export { changedLinesText, SECRET } from './value-text.ts';

declare const shownBrand: unique symbol;

/** A value that may leave Ichor. Only this file makes one. */
export type Shown = string & { readonly [shownBrand]: true };

/** Where a value was read. What the user has written in the cluster file or its patches is their own clear text. */
export type Origin = 'node' | 'file';

export interface ValuePlace {
  /** `v1alpha1`, `Kind` or `Kind/name`. */
  readonly document: string;
  /** The keys from the document's root, without the indexes of lists. */
  readonly keys: readonly string[];
  readonly origin: Origin;
  /** The value is, or is a part of, a list for which `isPlainCommand` holds. */
  readonly isInPlainCommand?: boolean;
}

/**
 * The value as text, with `SECRET` for each part that may not be shown. A `summary` abbreviates long lists and maps, and the `content` has them in
 * full, on one line.
 */
export function showValue(place: ValuePlace, value: unknown, form: 'summary' | 'content' = 'summary'): Shown {
  const ignoresNames: Verdicts['ignoresNames'] = (keys) =>
    place.origin === 'file' && (place.isInPlainCommand === true || hasFreeName({ ...place, keys }));
  const mayLeave: Verdicts['mayLeave'] = (keys, leaf) => isAllowedByTable({ ...place, keys }, leaf);
  const describe = form === 'summary' ? summaryText : contentText;

  return asShown(describe(place.keys, value, { mayLeave, ignoresNames }));
}

const FREELY_NAMED = anyOf(NODE_LABELS, NODE_ANNOTATIONS, SYSCTLS);

/** True for a label, an annotation or a sysctl. A name such as `kernel.keys.maxkeys` says nothing about its value. */
export function hasFreeName({ document, keys }: Omit<ValuePlace, 'origin'>): boolean {
  return FREELY_NAMED.has(settingAt(document, keys));
}

/** True for a container's command or arguments, unless one of them speaks of a secret: the next one may be its value. */
export function isPlainCommand({ document, keys }: Omit<ValuePlace, 'origin'>, words: unknown): boolean {
  const maySpeakOfSecret = (word: unknown): boolean =>
    mentionsSecret(String(word)) || /(?:^|\s)-[apu]|pass|key|auth/i.test(String(word));

  return Array.isArray(words) && POD_COMMANDS.is(settingAt(document, keys)) && !words.some(maySpeakOfSecret);
}

/** True if an excerpt of a patch may show this single value. */
export function isQuotable(place: Omit<ValuePlace, 'origin'>, value: unknown): boolean {
  if (place.keys.at(-1) === '$patch') return value === 'delete';
  if (!isAllowedByTable({ ...place, origin: 'node' }, value)) return false;
  if (typeof value === 'boolean' || hasFreeName(place)) return looksPublic([], String(value));

  return looksPublic(place.keys, String(value)) && !mayNameSecret(place.keys.at(-1) ?? '');
}

/** What stands for a value that may not be shown. */
export const HIDDEN: Shown = asShown(SECRET);

/** True if a saved config has this single value as it is. */
export function isShownWhole(place: ValuePlace, value: unknown): boolean {
  const text = String(value);

  return isAllowedByTable(place, value) && isStoredWhole(place.keys, text) && looksPublic(place.keys, text);
}

function isAllowedByTable({ document, keys, origin }: ValuePlace, value: unknown): boolean {
  if (typeof value === 'boolean') return true;

  const visibility = visibilityOf(settingAt(document, keys));
  return origin === 'file' ? visibility !== 'secret' : visibility === 'public';
}

function asShown(text: string): Shown;
function asShown(text: string): string {
  return text;
}

export interface ConfigLeaf {
  readonly document: string;
  readonly keys: readonly string[];
  readonly text: string;
}

/** Every text and number in a document, with its place. */
export function leavesOfDocument(document: string, value: unknown, keys: readonly string[] = []): ConfigLeaf[] {
  if (Array.isArray(value)) return value.flatMap((entry) => leavesOfDocument(document, entry, keys));
  if (isRecord(value))
    return Object.entries(value).flatMap(([key, inner]) => leavesOfDocument(document, inner, [...keys, key]));

  const hasText = value !== undefined && value !== null && typeof value !== 'boolean';
  return hasText ? [{ document, keys, text: String(value) }] : [];
}
