import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import type { KubernetesNode } from '../../kubernetes/port.ts';
import { findUnmetPrerequisite } from './feature-gate.ts';
import type { StepContext } from '../core/step/step-context.ts';

test('a node with a different name in Kubernetes is found by its address', async () => {
  const cluster = await loadSound({
    'cluster.yaml': `${spoiled(['nodes:\n', 'proxmox: { node: atlas }\nnodes:\n'])}features: { proxmox-csi: { nodes: [w-1] } }`,
  });
  const node = {
    name: 'talos-abc',
    internalIps: ['10.0.4.111'],
    labels: { 'topology.kubernetes.io/zone': 'atlas' },
  } as unknown as KubernetesNode;
  const reach = {
    reach: async () => ({ kind: 'open', reached: { kind: 'secure', address: '10.0.4.111' }, session: {} }),
  } as unknown as StepContext['reach'];

  const missing = await findUnmetPrerequisite('proxmox-csi', {
    cluster,
    reach,
    signal: new AbortController().signal,
    kubernetes: () => ({ ...EMPTY_KUBERNETES, nodes: async () => [node] }),
  });

  expect(missing).toBeUndefined();
});
