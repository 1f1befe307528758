import { expect, test } from 'vitest';
import type { LiveObject } from '../port.ts';
import { findSecondArgoCds } from './second-argocd.ts';

const LABELS = { 'app.kubernetes.io/part-of': 'argocd', 'app.kubernetes.io/component': 'application-controller' };
const IN_GIT = { annotations: { 'argocd.argoproj.io/tracking-id': 'self:any' } };
const FIRST = 'argocd-application-controller';
const SECOND = 'argo-cd-argocd-application-controller';
const SHARD = { template: { spec: { containers: [{ env: [{ name: 'ARGOCD_CONTROLLER_SHARD', value: '1' }] }] } } };
const OF_CHART = { selector: { matchLabels: { 'app.kubernetes.io/instance': 'argo-cd' } } };

function controller(name: string, marks: object = {}, spec: object = {}): LiveObject {
  const metadata = { name, namespace: 'argocd', uid: name, resourceVersion: '1', labels: LABELS, ...marks };
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec, status: { readyReplicas: 1 } };
}

test.each([
  ['is in another namespace', controller(SECOND, { namespace: 'team' })],
  ['is a shard with a suffix', controller(`${FIRST}-1`)],
  ['is a shard with a number', controller('shard', {}, SHARD)],
  ['is scaled to zero', controller(SECOND, {}, { replicas: 0 })],
  ['is being deleted', controller(SECOND, { deletionTimestamp: '2026-01-01T00:00:00Z' })],
])('a controller that %s is no second Argo CD', (_, other) => {
  expect(findSecondArgoCds([controller(FIRST), other])).toEqual([]);
});

test.each([
  ['one is in Git', [controller(FIRST), controller(SECOND, IN_GIT)], [`statefulset/${FIRST}`]],
  ['the one in Git is not ready', [controller(FIRST), controller(SECOND, IN_GIT, { replicas: 2 })], undefined],
  ['Git has the chart', [controller(FIRST), controller(SECOND, IN_GIT, OF_CHART)], [`statefulset/${FIRST}`]],
  ["Git's manifests use the chart's Redis", [controller(FIRST, IN_GIT), controller(SECOND, {}, OF_CHART)], undefined],
  ['neither is in Git', [controller(FIRST), controller(SECOND)], undefined],
  ['both are in Git', [controller(FIRST, IN_GIT), controller(SECOND, IN_GIT)], undefined],
])('workloads are named for removal only if that is safe: %s', (_, workloads, expected) => {
  expect(findSecondArgoCds(workloads).map(({ leftover }) => leftover?.workloads)).toEqual([expected]);
});
