import { expect, test } from 'vitest';
import { parseGitOpsObject } from '../kinds/gitops.ts';
import type { LiveObject } from '../port.ts';
import { firstSyncOf } from './first-sync.ts';

const ready = (status: string) => ({ conditions: [{ type: 'Ready', status, message: 'why' }] });

function object(kind: string, fields: object, labels = {}): LiveObject {
  const metadata = { name: 'one', namespace: 'flux-system', uid: '1', resourceVersion: '1', labels };
  return { apiVersion: 'a/v1', kind, metadata, ...fields };
}

const SYNCED = object('Kustomization', { status: { ...ready('True'), lastAppliedRevision: 'a' } });
const CHILD = object('Kustomization', { status: ready('False') }, { 'kustomize.toolkit.fluxcd.io/name': 'root' });

test.each([
  ['a FluxInstance without a sync', [object('FluxInstance', {})], false, false],
  ['a FluxInstance that its operator has not seen', [object('FluxInstance', { spec: { sync: {} } })], false, true],
  [
    'a root that has only failed',
    [object('Kustomization', { status: { ...ready('False'), history: [{}] } })],
    false,
    true,
  ],
  [
    'a root that fails after a sync',
    [object('Kustomization', { status: { ...ready('False'), lastAppliedRevision: 'a' } })],
    true,
    true,
  ],
  ['a healthy root with a failing child', [SYNCED, CHILD], true, false],
  [
    'an Application that fails after a sync',
    [object('Application', { status: { history: [{ deployedAt: 'a' }] } })],
    true,
    true,
  ],
])('%s', (_, objects, hasSynced, isAwaited) => {
  const sync = firstSyncOf(objects.map(parseGitOpsObject));

  expect([sync.hasSynced, sync.unready.length > 0]).toEqual([hasSynced, isAwaited]);
});

const syncedAt = (revision: string) =>
  object('Application', { spec: { source: { repoURL: 'a' } }, status: { sync: { status: 'Synced', revision } } });
const TRACKED = { 'argocd.argoproj.io/instance': 'one' };

test.each([
  ['comes from a root', [syncedAt('old')], TRACKED, ['old']],
  ['was made by hand', [syncedAt('old')], {}, ['old', 'new']],
  ['manages itself', [], TRACKED, ['new']],
])('the revisions of the roots, if an ApplicationSet %s', (_, others, labels, expected) => {
  const child = syncedAt('new');
  const metadata = { ...child.metadata, ownerReferences: [{ kind: 'ApplicationSet', name: 'one' }] };

  const { revisions } = firstSyncOf([...others, { ...child, metadata }].map(parseGitOpsObject), [
    parseGitOpsObject(object('ApplicationSet', {}, labels)),
  ]);

  expect(revisions.map(({ revision }) => revision)).toEqual(expected);
});
