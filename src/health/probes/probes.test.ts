/** Tests each kind of probe that reads Kubernetes objects: when the object exists, is not installed yet, or cannot be read. */
import { describe, expect, test } from 'vitest';
import type { ClusterProbe, NodeProbe } from '../../catalog/probes/probe.ts';
import type { KubernetesNode, KubernetesSession } from '../../kubernetes/port.ts';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { sessionOver } from '../../../test/support/router-session.ts';
import type { HealthInput } from '../check.ts';
import { askCluster } from './ask-cluster.ts';
import { askNode } from '../../observe/probes/ask-node.ts';
import { createNodeReader } from '../../observe/probes/node-reader.ts';

const signal = new AbortController().signal;
const reader = createNodeReader(
  sessionOver(() => undefined),
  signal,
);

const NODE: KubernetesNode = {
  name: 'w-1',
  labels: { 'feature.node.kubernetes.io/pci-0302_10de.present': 'true' },
  annotations: {},
  internalIps: ['10.0.4.111'],
  kubeletVersion: 'v1.36.3',
  conditions: [],
  unschedulable: false,
  allocatable: { 'nvidia.com/gpu': '2', 'amd.com/gpu': '0' },
  taints: [],
  writers: {},
};

const configMap = async (): Promise<undefined> => undefined;

describe('a probe of the Node object', () => {
  test.each<[string, NodeProbe, string]>([
    ['holds', { kind: 'allocatable', resource: 'nvidia.com/gpu' }, 'the Node offers 2 nvidia.com/gpu'],
    ['waits', { kind: 'allocatable', resource: 'amd.com/gpu' }, 'does not offer amd.com/gpu'],
    [
      'holds',
      {
        kind: 'node-label',
        anyOf: ['feature.node.kubernetes.io/pci-0300_10de.present', 'feature.node.kubernetes.io/pci-0302_10de.present'],
      },
      'has the label feature.node.kubernetes.io/pci-0302_10de.present',
    ],
    ['waits', { kind: 'node-label', anyOf: ['a.b/c'] }, 'has no label a.b/c'],
    ['holds', { kind: 'node-address', range: '10.0.4.0/24' }, 'is in 10.0.4.0/24'],
    ['fails', { kind: 'node-address', range: '10.0.5.0/24' }, 'has 10.0.4.111, but needs an address in 10.0.5.0/24'],
  ])('returns `%s`', async (kind, probe, text) => {
    const answer = await askNode(probe, { reader, configMap, kubernetesNode: async () => NODE }, signal);
    expect(answer).toMatchObject({ kind, text: expect.stringContaining(text) });
  });

  test('fails as unchecked if the Node does not exist', async () => {
    const asked = { reader, configMap, kubernetesNode: async () => 'Kubernetes has no such node' };
    const answer = await askNode({ kind: 'allocatable', resource: 'nvidia.com/gpu' }, asked, signal);
    expect(answer).toMatchObject({ kind: 'fails', text: expect.stringContaining('could not be checked') });
  });
});

test('a probe fails with the reason if the node refuses the call', async () => {
  const asked = { reader, configMap, kubernetesNode: async () => NODE };
  expect(await askNode({ kind: 'service', id: 'ext-iscsid' }, asked, signal)).toMatchObject({
    kind: 'fails',
    text: expect.stringMatching(/^ext-iscsid is Running: could not be checked: ./),
  });
});

describe('a cluster probe', () => {
  test.each<[string, ClusterProbe, string]>([
    ['holds', { kind: 'runtime-class', handler: 'runsc' }, 'RuntimeClass gvisor has the handler runsc'],
    ['waits', { kind: 'runtime-class', handler: 'kata' }, 'no RuntimeClass has the handler kata'],
    ['holds', { kind: 'storage-class', provisioner: 'rancher.io/local-path' }, 'StorageClass local-path'],
    ['waits', { kind: 'storage-class', provisioner: 'driver.longhorn.io' }, 'no StorageClass'],
    ['holds', { kind: 'pods', namespace: 'local-path-storage', selector: 'app=ready' }, '1 of 1 pods'],
    ['waits', { kind: 'pods', namespace: 'local-path-storage', selector: 'app=pending' }, '0 of 1 pods'],
    ['waits', { kind: 'pods', namespace: 'elsewhere', selector: 'app=ready' }, 'there are no pods'],
  ])('returns `%s`', async (kind, probe, text) => {
    expect(await askCluster(probe, await inputWith({ kind: 'open', session: SESSION }))).toMatchObject({
      kind,
      text: expect.stringContaining(text),
    });
  });

  test('does not mistake an unreachable API for a missing object', async () => {
    const input = await inputWith({ kind: 'closed', why: 'no control plane answered' });
    expect(await askCluster({ kind: 'runtime-class', handler: 'kata' }, input)).toMatchObject({
      kind: 'fails',
      text: expect.stringContaining('could not be checked: no control plane answered'),
    });
  });
});

async function inputWith(kubernetes: HealthInput['kubernetes']): Promise<HealthInput> {
  return { cluster: await loadSound(SOUND), nodes: [], images: new Map(), kubernetes, signal };
}

const SESSION: KubernetesSession = {
  ...EMPTY_KUBERNETES,
  nodes: async () => [NODE],
  pods: async ({ namespace, labelSelector }) =>
    namespace !== 'local-path-storage'
      ? []
      : [
          {
            name: 'p',
            labels: {},
            annotations: {},
            phase: 'Running',
            conditions: [
              { type: 'Ready', status: labelSelector === 'app=ready' ? 'True' : 'False', reason: '', message: '' },
            ],
          },
        ],
  runtimeClasses: async () => [{ name: 'gvisor', handler: 'runsc' }],
  storageClasses: async () => [{ name: 'local-path', provisioner: 'rancher.io/local-path' }],
};
