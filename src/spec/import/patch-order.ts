/** Finds patches that several machines share and that may be applied before the others without changing the result. */
import { isRecord } from '../patch-facts.ts';
import type { DraftPatch } from './draft.ts';
import { plainDocuments } from './plain-yaml.ts';

/** The identity of a patch, for deduplication. Attached comments are ignored. */
export function patchKey({ text, reference }: DraftPatch): string {
  return reference ?? text.trim();
}

/**
 * Returns the keys of patches that are in every list and can move to the front without passing a patch that touches the same values. The order
 * follows the first list.
 */
export function sharedPatches(
  lists: readonly (readonly DraftPatch[])[],
  mayLead: (patch: DraftPatch) => boolean = () => true,
): readonly string[] {
  const [first = [], ...others] = lists;
  if (others.length === 0) return [];

  const shared: string[] = [];
  for (const patch of first.filter(mayLead)) {
    const key = patchKey(patch);
    if (!shared.includes(key) && lists.every((list) => canMoveToFront(list, patch, shared))) shared.push(key);
  }

  return shared;
}

/** Like `sharedPatches`, for a single machine. */
export function leadingPatches(
  list: readonly DraftPatch[],
  mayLead: (patch: DraftPatch) => boolean,
): readonly string[] {
  return sharedPatches([list, list], mayLead);
}

/** `leading` lists the patches already moved to the front, in order. */
function canMoveToFront(list: readonly DraftPatch[], patch: DraftPatch, leading: readonly string[]): boolean {
  const keys = list.map(patchKey);
  const at = keys.indexOf(patchKey(patch));

  // Never move a duplicated patch. The duplicate is either intended, or a mistake that `check` reports.
  if (at < 0 || keys.lastIndexOf(patchKey(patch)) !== at) return false;

  const isMoved = ({ index, key }: { readonly index: number; readonly key: string }): boolean =>
    leading.includes(key) ? index > at : index < at;
  return keys.every((key, index) => !isMoved({ index, key }) || areIndependent(list[index], patch));
}

/** True if the patches neither set the same value nor append to the same list. */
function areIndependent(left: DraftPatch | undefined, right: DraftPatch): boolean {
  if (left === undefined) return true;
  const some = pathsSetByPatch(left.text);
  const others = pathsSetByPatch(right.text);
  if (some === undefined || others === undefined) return false;
  return !some.some((path) => others.some((other) => isWithin(path, other) || isWithin(other, path)));
}

function isWithin(path: string, whole: string): boolean {
  return path.startsWith(whole);
}

/** The paths that a strategic merge patch sets. Undefined for other patches, whose effect depends on the config. */
function pathsSetByPatch(text: string): readonly string[] | undefined {
  if (text.includes('{{')) return undefined;

  let documents: readonly unknown[];
  try {
    documents = plainDocuments(text);
  } catch {
    return undefined;
  }

  if (!documents.every(isRecord)) return undefined;

  return documents.flatMap((document) => {
    const { apiVersion: _, kind, name, ...rest } = document;
    const header = `${JSON.stringify([kind ?? '', kind === undefined ? '' : (name ?? '')])}/`;
    return kind === undefined || name === undefined ? leavesOf(rest, header) : [header];
  });
}

function leavesOf(value: unknown, path: string): readonly string[] {
  if (!isRecord(value) || '$patch' in value || Object.keys(value).length === 0) return [path];
  return Object.entries(value).flatMap(([key, inner]) => leavesOf(inner, `${path}${JSON.stringify(key)}/`));
}
