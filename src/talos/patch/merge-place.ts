/**
 * The context of a merge, handed down from value to value.
 */
import type { TalosMinor } from '../../catalog/versions.ts';
import type { DocumentTable } from '../documents/tables.ts';
import type { MergeMemo } from './merge-memo.ts';
import type { SkippableTypes } from './quiet-types.ts';
import { PatchRefused } from './refusal.ts';

export interface MergeContext {
  readonly minor: TalosMinor;
  readonly patch: number;
  readonly table: DocumentTable;
  /** Keeps selectors and sizes that a patch omits, which Talos would drop. Used for the spec's patches. */
  readonly keepsSelectors: boolean;
  /** The types that a merge can skip if both sides are unset. */
  readonly quiet: SkippableTypes;
  /** The merge cache. Used only when merges cannot drop values, because a cache hit would not call `lost`. */
  readonly memo?: MergeMemo;
  /** Called for every value that Talos' rules lose although the patch does not mention it. */
  lost(path: readonly string[]): void;
}

/** The current position in a merge: the path for messages, and the rules inherited from the parent. */
export interface MergePosition {
  readonly path: readonly string[];
  /** The right side replaces the left entirely. */
  readonly replaces: boolean;
  /** The value is behind a Go pointer: it overrides even when it is zero. */
  readonly overwrites: boolean;
  readonly context: MergeContext;
}

export function rootPosition(context: MergeContext, path: readonly string[]): MergePosition {
  return { path, replaces: false, overwrites: false, context };
}

/** The error for a value that Talos' patcher cannot merge, because Go's reflection cannot set it. */
export function notMergeable(place: MergePosition, what: string): PatchRefused {
  return new PatchRefused(
    'apply',
    `${place.path.join('.')}: Talos cannot merge ${what} into one that is already there`,
    {
      hint: 'Delete the old value with $patch: delete in a patch of its own, then set the new one.',
    },
  );
}
