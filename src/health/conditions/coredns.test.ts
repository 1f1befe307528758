import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { coreDns } from './coredns.ts';

test('CoreDNS with zero replicas is not ready', async () => {
  const session = {
    ...EMPTY_KUBERNETES,
    deployments: async () => [{ name: 'coredns', labels: {}, desired: 0, ready: 0 }],
  };

  const verdict = await coreDns.check({
    cluster: smallCluster({ controlPlanes: 1 }),
    nodes: [],
    images: new Map(),
    kubernetes: { kind: 'open', session },
    signal: new AbortController().signal,
  });

  expect(verdict).toMatchObject({ state: 'waiting', message: expect.stringContaining('0 replicas') });
});
