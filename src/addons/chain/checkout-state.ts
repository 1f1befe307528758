/** Compares the checkout with the commit that the cluster has synced. */
import type { GitHistory } from '../../base/git-history.ts';
import type { SyncedRevision } from '../../kubernetes/addons/synced-revisions.ts';

export type CheckoutState =
  | { readonly kind: 'current' }
  /** `isFetched`: the clone has the commit, which is not merged into HEAD. */
  | { readonly kind: 'behind'; readonly commit: string; readonly isFetched: boolean }
  | { readonly kind: 'unknown'; readonly why: string };

export function checkoutState(history: Pick<GitHistory, 'ancestry'>, synced: readonly SyncedRevision[]): CheckoutState {
  // A root that cannot apply a commit still hands it to the objects that it made before.
  const answers = synced.flatMap(({ url, commit, fetchedCommit }) =>
    [commit ?? [], fetchedCommit ?? []].flat().map((id) => ({ url, id, answer: history.ancestry(id) })),
  );
  if (answers.length === 0) {
    const [first] = synced;
    const why = first
      ? `${first.object} reports the revision ${first.revision}, which is not a Git commit`
      : 'the cluster has synced nothing';
    return { kind: 'unknown', why };
  }

  // A cluster may sync several repositories. URLs differ between SSH, HTTPS and mirrors, so commits show which one was cloned.
  const cloned = new Set(
    answers.filter(({ answer }) => answer.kind === 'known' && answer.value !== 'absent').map(({ url }) => url),
  );

  for (const { id, answer } of answers.filter(({ url }) => cloned.size === 0 || cloned.has(url))) {
    if (answer.kind === 'unknown') return answer;
    if (answer.value !== 'included') return { kind: 'behind', commit: id, isFetched: answer.value === 'fetched' };
  }

  return { kind: 'current' };
}
