import { expect, test } from 'vitest';
import { describeRegression, readWorkloadSnapshot } from './as-before.ts';

function clusterWithPod(phase: string, ownerReferences: readonly object[]): Parameters<typeof readWorkloadSnapshot>[0] {
  const conditions = [{ type: 'Ready', status: phase === 'Running' ? 'True' : 'False' }];
  const pod = {
    kind: 'Pod',
    metadata: { name: 'shell', namespace: 'default', ownerReferences },
    spec: { nodeName: 'cp-1', volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] },
    status: { phase, conditions },
  };

  return Object({
    nodes: async () => [],
    objects: { list: async ({ plural }: { plural: string }) => (plural === 'pods' ? [pod] : []) },
  });
}

const OPERATOR = [{ kind: 'Cluster', name: 'db', controller: true }];

test.each([
  ['without a controller that has ended', 'Failed', [], undefined],
  ['without a controller that is starting again', 'Pending', [], 'Pod default/shell (0 of 1 ready)'],
  ['that has ended, and whose operator replaces it', 'Failed', OPERATOR, 'Cluster default/db (0 of 1 ready)'],
])('after a reboot, a pod %s is waited for only if it can return', async (_, phase, owners, expected) => {
  const before = await readWorkloadSnapshot(clusterWithPod('Running', owners), { node: 'cp-1' });

  const after = await readWorkloadSnapshot(clusterWithPod(phase, owners), { node: 'cp-1', before });

  expect(describeRegression(before, after)).toBe(expected);
});

test.each([
  ['default/data', undefined],
  ['other/data', 'Cluster default/db (0 of 1 ready)'],
])('after a wipe of the PVC %s, only the pods of other PVCs are waited for', async (claim, expected) => {
  const query = { node: 'cp-1', erasedClaims: [claim] };
  const before = await readWorkloadSnapshot(clusterWithPod('Running', OPERATOR), query);

  const after = await readWorkloadSnapshot(clusterWithPod('Pending', OPERATOR), { node: 'cp-1', before });

  expect(describeRegression(before, after)).toBe(expected);
});
