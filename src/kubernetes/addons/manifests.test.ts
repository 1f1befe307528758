import { expect, test } from 'vitest';
import { objectKey, readManifests, stageOf } from './manifests.ts';

test('objects are read from all documents and Lists, without server-set fields', () => {
  const text = `---
# a chart writes documents with nothing but a comment
---
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Secret, metadata: { name: a, namespace: "", creationTimestamp: null, uid: x }, stringData: { key: text } }
---
{ apiVersion: apps/v1, kind: DaemonSet, metadata: { name: b, namespace: ns } }
`;
  expect(readManifests(text, 'file')).toEqual([
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, data: { key: 'dGV4dA==' } },
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'b', namespace: 'ns' } },
  ]);
});

test('numbers and booleans are parsed as Helm and Kubernetes parse them', () => {
  const text =
    'apiVersion: v1\nkind: X\nmetadata: { name: a }\nspec: [0400, 0o400, 08, on, n, 22:22, 2026-01-01, "on"]';
  expect(readManifests(text, 'file')).toMatchObject([
    { spec: [256, 256, 8, true, false, '22:22', '2026-01-01', 'on'] },
  ]);
});

test.each([
  ['kind: X\nmetadata: { name: a }', 'needs apiVersion and kind'],
  ['apiVersion: v1\nkind: Secret', 'this Secret has no metadata.name'],
  ['just text', 'expected a Kubernetes object'],
  ['a: 1\na: 2', 'file: not YAML (line 2: DUPLICATE_KEY)'],
])('an invalid manifest is rejected with the reason: %s', (text, message) => {
  expect(() => readManifests(text, 'file')).toThrow(message);
});

test('the error for invalid YAML does not quote the text, which may be secret', () => {
  expect(() => readManifests('kind: Secret\nstringData: { key: hunter2', 'file')).toThrow(
    /^(?!.*hunter2)file: not YAML/su,
  );
});

test('an object key omits the API version and is a valid ConfigMap key', () => {
  const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', name: 'system:reader' };
  expect(objectKey(role)).toBe('_system__reader_rbac.authorization.k8s.io_ClusterRole');
  expect(objectKey({ ...role, name: 'x'.repeat(253) })).toMatch(/^[0-9a-f]{64}$/);
});

test.each([
  ['v1', 'Namespace', 'definitions'],
  ['v1', 'ConfigMap', 'settings'],
  ['networking.k8s.io/v1', 'NetworkPolicy', 'settings'],
  ['apps/v1', 'DaemonSet', 'workloads'],
  ['gateway.networking.k8s.io/v1', 'GatewayClass', 'custom'],
  ['cilium.io/v2', 'CiliumLoadBalancerIPPool', 'custom'],
  ['admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'webhooks'],
])('%s %s is applied in the stage `%s`', (apiVersion, kind, stage) => {
  expect(stageOf({ apiVersion, kind })).toBe(stage);
});
