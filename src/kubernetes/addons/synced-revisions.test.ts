import { expect, test } from 'vitest';
import { parseGitOpsObject } from '../kinds/gitops.ts';
import type { LiveObject } from '../port.ts';
import { firstSyncOf } from './first-sync.ts';

const OLD = 'a'.repeat(40);
const NEW = 'b'.repeat(40);
const DIGEST = `sha256:${'c'.repeat(64)}`;
const URL = 'https://git.example/ops';

function object(kind: string, spec: object, status: object, labels = {}): LiveObject {
  const metadata = { name: 'one', namespace: 'x', uid: '1', resourceVersion: '1', labels };
  return { apiVersion: 'a/v1', kind, metadata, spec, status };
}

const flux = (applied: string | undefined, fetched?: string, kind = 'GitRepository', url = URL) => [
  object(kind, { url }, { artifact: { revision: fetched } }),
  object('Kustomization', { sourceRef: { kind, name: 'one' } }, { lastAppliedRevision: applied }),
];
const source = { repoURL: URL, targetRevision: 'main' };
const argo = (sync: object, history: readonly object[] = [], spec: object = { source }) => [
  object('Application', spec, { sync, history }),
];
const child = object('Kustomization', {}, { lastAppliedRevision: NEW }, { 'kustomize.toolkit.fluxcd.io/name': 'root' });
const MAIN = { url: URL, ref: 'main', commit: OLD };

test.each([
  ['flux-operator', flux(`refs/heads/main@sha1:${OLD}`, `refs/heads/main@sha1:${OLD}`), [MAIN]],
  ['a source without its artifact', flux(`main@sha1:${OLD}`), [MAIN]],
  ['a pinned commit', flux(`sha1:${OLD}`), [{ url: URL, commit: OLD }]],
  ['a commit that Flux cannot apply', flux(`main@sha1:${OLD}`, `main@sha1:${NEW}`), [{ ...MAIN, fetchedCommit: NEW }]],
  ['a root that has applied nothing', flux(undefined, `main@sha1:${NEW}`), []],
  ['a child and a second root', [...flux(`main@sha1:${OLD}`), ...flux(`main@sha1:${OLD}`), child], [MAIN]],
  ['an OCI artifact', flux(`v1@${DIGEST}`, undefined, 'OCIRepository', 'oci://a/b'), [{ url: 'oci://a/b', ref: 'v1' }]],
  ['a token in the URL', flux(`main@sha1:${OLD}`, undefined, 'GitRepository', URL.replace('//', '//t0k@n@')), [MAIN]],
  ['a synced Application', argo({ status: 'Synced', revision: OLD }), [MAIN]],
  [
    'an Application behind Git',
    argo({ status: 'OutOfSync', revision: NEW }, [{ revision: NEW }, { revision: OLD, source }]),
    [{ ...MAIN, fetchedCommit: NEW }],
  ],
  ['an Application that has applied nothing', argo({ status: 'OutOfSync', revision: NEW }), []],
  [
    'a chart with values from Git',
    argo({ status: 'Synced', revisions: ['1.2.3', OLD] }, [], { sources: [{ chart: 'a', repoURL: 'b' }, source] }),
    [MAIN],
  ],
  ['an Application from OCI', argo({ status: 'Synced', revision: DIGEST }), [{ url: URL, ref: 'main' }]],
])('the synced revision is read from %s', (_, objects, expected) => {
  const { revisions } = firstSyncOf(objects.map(parseGitOpsObject));

  expect(revisions.map(({ url, ref, commit, fetchedCommit }) => ({ url, ref, commit, fetchedCommit }))).toEqual(
    expected,
  );
});
