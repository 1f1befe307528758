import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../../test/support/empty-kubernetes.ts';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import { seen, stepOf, testJudge } from '../../../../test/support/step-table.ts';
import type { ManifestStatus } from '../../../kubernetes/bootstrap-manifests.ts';
import { read, unread, type Observation } from '../../../observe/facts/observation.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { syncManifests } from './sync-manifests.ts';

const PROXY = { object: 'DaemonSet kube-system/kube-proxy', image: 'registry.k8s.io/kube-proxy:v1.36.3' } as const;

const OFF = { name: 'w-1', internalIps: [], kubelet: 'v1.36.3', ready: false, waitsForCni: false, schedulable: true };
const WITH_NODE_OFF = read({ version: 'v1.36.3', server: '10.0.4.101', nodes: [OFF] }, 'test');

function looks(...manifests: readonly ManifestStatus[]): Observation {
  return { ...seen(), manifests: read(manifests, 'test') };
}

testJudge(syncManifests, { version: 'v1.36.3' }, [
  ['the object matches its manifest', looks({ ...PROXY, state: 'same' }), 'done', 'kube-proxy v1.36.3'],
  ['behind', looks({ ...PROXY, state: 'behind' }), 'pending', 'kube-proxy to be updated'],
  ['new pods start', looks({ ...PROXY, state: 'same', unready: 'ready on 1 of 3 nodes' }), 'pending', '1 of 3 nodes'],
  [
    'a node is off',
    { ...looks({ ...PROXY, state: 'same', unready: 'x' }), kubernetes: WITH_NODE_OFF },
    'pending',
    'not Ready: w-1',
  ],
  [
    'every object has another owner',
    looks({ ...PROXY, state: 'foreign', unready: 'x' }),
    'done',
    'no versioned workload',
  ],
  ['not read', { ...seen(), manifests: unread('the API is silent') }, 'pending', 'the API is silent'],
  ['not asked for', seen(), 'pending', 'to be read'],
]);

test('the sync retries if a freshly booted control plane has no manifests yet', async () => {
  const session = { listResources: async () => [] };
  const context = {
    cluster: smallCluster({ controlPlanes: 1 }),
    signal: new AbortController().signal,
    kubernetes: () => EMPTY_KUBERNETES,
    reach: { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) },
  } as unknown as StepContext;

  const outcome = await syncManifests.action?.run(stepOf(syncManifests, {}), context);

  expect(outcome).toMatchObject({ kind: 'retry', why: expect.stringContaining('manifests') });
});
