/** Recognises a commit after a rebase, an amend or a squash has given it another id, also in a clone that never had the original. Pure. */
import type { GitEdit } from '../../base/git-history.ts';

/** The texts are keyed digests. */
export interface Fingerprint {
  readonly committedAt: number;
  readonly authorship: string;
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

type Mark = (text: string) => string;

const MAX_ITEMS = 50;

export function fingerprintOf(edit: GitEdit, mark: Mark): Fingerprint {
  const { added, removed } = netChange(edit, mark);
  return {
    committedAt: edit.committedAt,
    authorship: mark(edit.authorship),
    added: added.slice(0, MAX_ITEMS),
    removed: removed.slice(0, MAX_ITEMS),
  };
}

/** A rebase and an amend keep the authorship, and a squash keeps the change. `later` must have been committed after the original. */
export function isRewriteOf(original: Fingerprint, later: GitEdit, mark: Mark): boolean {
  if (mark(later.authorship) === original.authorship) return true;
  // A squash does not show the values in between, so removals count only for a commit that adds nothing.
  const side = original.added.length > 0 ? 'added' : 'removed';
  const items = new Set(netChange(later, mark)[side]);
  return original[side].length > 0 && original[side].every((item) => items.has(item));
}

function netChange({ addedLines, removedLines }: GitEdit, mark: Mark): Pick<Fingerprint, 'added' | 'removed'> {
  const added = itemsOf(addedLines);
  const removed = itemsOf(removedLines);
  return {
    added: [...added].filter((item) => !removed.has(item)).map((item) => mark(item)),
    removed: [...removed].filter((item) => !added.has(item)).map((item) => mark(item)),
  };
}

/** Splits YAML's flow style too, where one line has several settings. */
function itemsOf(lines: readonly string[]): ReadonlySet<string> {
  return new Set(lines.flatMap((line) => line.split(/[{}[\],]/)).flatMap((item) => item.trim() || []));
}
