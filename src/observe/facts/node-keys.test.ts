import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { KubernetesNode } from '../../kubernetes/port.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { compareNodeKeys, type NodeKeys } from './node-keys.ts';
import { describeDrift } from '../../health/node-drift-text.ts';

const cluster = smallCluster({ controlPlanes: 1, workers: 1, nodes: { 'w-1': { labels: { zone: 'a' } } } });
const [plane, worker] = cluster.nodes;
const NONE: NodeKeys = { labels: {}, annotations: {}, taints: {} };

function node(seen: Partial<KubernetesNode>): KubernetesNode {
  return {
    name: 'w-1',
    labels: {},
    annotations: {},
    internalIps: [],
    kubeletVersion: 'v1.36.3',
    conditions: [],
    unschedulable: false,
    allocatable: {},
    taints: [],
    writers: {},
    ...seen,
  };
}

function drifts(
  seen: Partial<KubernetesNode>,
  wanted: Partial<NodeKeys> = {},
  spec: NodeSpec | undefined = worker,
): unknown {
  if (spec === undefined) throw new Error('no such node');
  return compareNodeKeys(spec, { ...NONE, ...wanted }, node(seen)).map(
    ({ kind, what, key }) => `${kind} ${what} ${key}`,
  );
}

test('a label that Talos wrote and that matches the config is not drift', () => {
  const annotations = { 'talos.dev/owned-labels': '["tier"]' };

  expect(drifts({ labels: { tier: 'web' }, annotations }, { labels: { tier: 'web' } })).toEqual([]);
});

test('a value that somebody else set first overrules the config', () => {
  const writers = { 'labels/tier': { manager: 'kubectl-label' } };

  expect(drifts({ labels: { tier: 'db' }, writers }, { labels: { tier: 'web' } })).toEqual(['overruled label tier']);
});

test('a differing key is `unwritten` if Talos owns it or it is unset', () => {
  const annotations = { 'talos.dev/owned-labels': '["tier"]' };

  expect(drifts({ labels: { tier: 'db' }, annotations }, { labels: { tier: 'web' } })).toEqual([
    'unwritten label tier',
  ]);
  expect(drifts({}, { taints: { gpu: 'NoSchedule' } })).toEqual(['unwritten taint gpu']);
});

test.each([
  'kubelet',
  'nfd-master',
  'cloud-controller-manager',
  'cilium-operator',
  'machined',
  'kube-controller-manager',
  'helm',
])('keys written by %s are not drift', (manager) => {
  const seen = {
    labels: { a: 'b' },
    annotations: { c: 'd' },
    taints: [{ key: 'e', effect: 'NoSchedule' }],
    writers: { 'labels/a': { manager }, 'annotations/c': { manager }, taints: { manager } },
  };

  expect(drifts(seen)).toEqual([]);
});

test('a manually set key is reported, unless the config cannot set it or the file already has it', () => {
  const manager = 'kubectl-edit';
  const keys = ['rack', 'zone', 'node-role.kubernetes.io/worker'];
  const seen = {
    labels: Object.fromEntries(keys.map((key) => [key, ''])),
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{}' },
    writers: {
      ...Object.fromEntries(keys.map((key) => [`labels/${key}`, { manager }])),
      'annotations/kubectl.kubernetes.io/last-applied-configuration': { manager },
    },
  };

  expect(drifts(seen)).toEqual(['by-hand label rack']);
  expect(drifts(seen, {}, plane)).toEqual([
    'by-hand label rack',
    'by-hand label zone',
    'by-hand label node-role.kubernetes.io/worker',
  ]);
});

test('values of annotations, which may hold anything, are never shown', () => {
  if (worker === undefined) throw new Error('no worker');

  const seen = node({
    annotations: { token: 's3cret' },
    writers: { 'annotations/token': { manager: 'kubectl-edit' } },
  });
  const found = compareNodeKeys(worker, { ...NONE, annotations: { token: 'other' } }, seen);

  const shown = JSON.stringify([found, found.map((drift) => describeDrift(cluster, worker, drift))]);

  expect(found).toHaveLength(1);
  expect(shown).not.toMatch(/s3cret|other"/);
});
