import { expect, test } from 'vitest';
import { placedPod, type PlacedPod } from '../../kubernetes/drain/pods.ts';
import { boundToName } from './bound-to-name.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';

function pod(spec: object, kind = 'StatefulSet', metadata: object = {}): PlacedPod {
  const ownerReferences = [{ kind, name: 'db', uid: '1', controller: true }];
  return placedPod(
    PODS.parse({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'db-0', namespace: 'app', uid: '2', resourceVersion: '1', ownerReferences, ...metadata },
      spec: { nodeName: 'old', ...spec },
    }),
  );
}

const selector = (name: string) => ({ nodeSelector: { 'kubernetes.io/hostname': name } });
const hosts = (operator: string, ...values: string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/hostname', operator, values }],
});
const affinity = (...nodeSelectorTerms: object[]) => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
});
const BY_FIELD = affinity({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['old'] }] });
const NAMED = { managedFields: [{ fieldsV1: { 'f:spec': { 'f:nodeName': {} } } }] };

function rulesFor(pods: readonly PlacedPod[], ...confirmed: string[]): readonly string[] {
  const nodes = ['old', 'other'].map((name) => ({
    name,
    labels: {},
    isOpen: true,
    taints: [],
    room: { cpu: 1, memory: 1 },
  }));
  const load = { pods, nodes, budgets: [], localClaims: new Map<string, string>() };

  return boundToName({ from: 'old', to: 'new' }, load, new Set(confirmed)).map(({ rule }) => rule);
}

test.each([
  ['a selector', pod(selector('old'))],
  ["a DaemonSet's selector", pod(selector('old'), 'DaemonSet')],
  ['an affinity', pod(affinity(hosts('In', 'old', 'gone')))],
  ['an affinity by field', pod(BY_FIELD)],
  ["a template's nodeName", pod({}, 'ReplicaSet', NAMED)],
])('%s stops a rename until the user consents', (_, pinned) => {
  expect([rulesFor([pinned]), rulesFor([pinned], 'orphan:new/pods')]).toEqual([['pods-pinned'], []]);
});

test.each([
  ['the scheduler has placed it', [pod({})]],
  ['it may run on another node', [pod(affinity(hosts('In', 'old'), hosts('In', 'other')))]],
  ['one of its terms allows any name', [pod(affinity(hosts('In', 'old'), hosts('NotIn', 'other')))]],
  ['its DaemonSet has placed it', [pod(BY_FIELD, 'DaemonSet')]],
  ['an operator has placed it', [pod({}, 'InstanceManager', NAMED)]],
  ['its successor waits for the new name', [pod(selector('old')), pod(selector('new'))]],
  ['it is terminating', [pod(selector('old'), 'StatefulSet', { deletionTimestamp: '2026-01-01T00:00:00Z' })]],
])('a pod does not stop a rename if %s', (_, pods) => {
  expect(rulesFor(pods)).toEqual([]);
});
