/**
 * Answers what a node's patches set, for code that runs before a config is rendered. It reads parsed values, so comments, quoting and the
 * division into patches decide nothing.
 */
import { createMemo } from '../base/once.ts';
import type { NodeSpec, Patch } from './model.ts';
import { factsOf, isRecord } from './patch-facts.ts';

type Patched = Pick<NodeSpec, 'patches'>;

/** One scalar of a patch, or an empty map or list. */
export interface PatchedValue {
  /** `v1alpha1` for Talos' first document. */
  readonly kind: string;
  /** The keys from the document's root, without list indexes. */
  readonly keys: readonly string[];
  readonly text: string;
}

const MAX_CACHED_PATCHES = 4_096;
const valuesByText = createMemo<readonly PatchedValue[]>(MAX_CACHED_PATCHES);

/** In the order in which they apply. */
export function patchedValues({ patches }: Patched): readonly PatchedValue[] {
  return patches.flatMap(valuesOf);
}

export function patchesKey(node: Patched, key: string): boolean {
  return patchedValues(node).some(({ keys }) => keys.includes(key));
}

/** True if a key or value contains the word. Inline manifests do not configure the node, and neither do the comments of a file's content. */
export function patchesMention(node: Patched, word: string | RegExp): boolean {
  const hasWord = (text: string): boolean => (typeof word === 'string' ? text.includes(word) : word.test(text));
  return patchedValues(node).some(
    ({ kind, keys, text }) =>
      kind !== 'KubeInlineManifestConfig' &&
      keys[1] !== 'inlineManifests' &&
      (keys.some(hasWord) || (hasWord(text) && hasWord(text.replaceAll(/^[ \t]*#.*/gm, '')))),
  );
}

function valuesOf(patch: Patch): readonly PatchedValue[] {
  return valuesByText(patch.text, () => factsOf(patch).documents.flatMap(({ kind, value }) => under(kind, [], value)));
}

function under(kind: string, keys: readonly string[], value: unknown): readonly PatchedValue[] {
  if (typeof value !== 'object' || value === null) return [{ kind, keys, text: String(value ?? '') }];
  const inner = Object.entries(value).flatMap(([key, item]) =>
    under(kind, isRecord(value) ? [...keys, key] : keys, item),
  );
  return inner.length > 0 ? inner : [{ kind, keys, text: '' }];
}
