import { expect, test } from 'vitest';
import type { Ancestry, GitHistory } from '../../base/git-history.ts';
import type { SyncedRevision } from '../../kubernetes/addons/synced-revisions.ts';
import { checkoutState } from './checkout-state.ts';

const unknown = () => ({ kind: 'unknown', why: 'the clone is shallow' }) as const;
/** Each commit is called like the clone's answer. */
const history: Pick<GitHistory, 'id' | 'head' | 'lastChange' | 'ancestry'> = {
  id: '',
  head: unknown,
  lastChange: unknown,
  ancestry: (commit) => (commit === 'cut' ? unknown() : { kind: 'known', value: commit as Ancestry }),
};
const root = (fields: Partial<SyncedRevision>): SyncedRevision => ({
  tool: 'flux',
  object: 'Kustomization a/b',
  url: 'own',
  revision: 'v1@sha256:0',
  ...fields,
});

test.each<[string, Partial<SyncedRevision>[], object]>([
  ['an included commit', [{ commit: 'included' }], { kind: 'current' }],
  ['a fetched commit', [{ commit: 'fetched' }], { kind: 'behind', isFetched: true }],
  ['a newer commit that the root cannot apply', [{ commit: 'included', fetchedCommit: 'absent' }], { kind: 'behind' }],
  ['a second repository', [{ url: 'other', commit: 'absent' }, { commit: 'included' }], { kind: 'current' }],
  ['an old tag beside the branch', [{ commit: 'included' }, { commit: 'absent' }], { kind: 'behind' }],
  ['only unknown commits', [{ url: 'other', commit: 'absent' }, { commit: 'absent' }], { kind: 'behind' }],
  ['an OCI artifact beside Git', [{ url: 'other' }, { commit: 'included' }], { kind: 'current' }],
  ['an OCI artifact', [{}], { kind: 'unknown', why: expect.stringContaining('not a Git commit') }],
  ['a commit that the clone cannot place', [{ commit: 'cut' }], { kind: 'unknown', why: 'the clone is shallow' }],
  ['nothing', [], { kind: 'unknown' }],
])('a checkout is judged against a cluster that has synced %s', (_, roots, expected) => {
  expect(checkoutState(history, roots.map(root))).toMatchObject(expected);
});
