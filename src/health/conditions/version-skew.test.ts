import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { versionSkew } from './version-skew.ts';
import { typedLists } from '../../kubernetes/typed-lists.ts';
import { sessionListing } from '../../../test/support/kubernetes-source.ts';

test.each([
  [['v1.36.3', 'v1.33.0', 'v1.13.9'], 'succeeded', 'the API server runs v1.36.3'],
  [['v1.36.3', 'v1.32.4', 'v1.13.9'], 'waiting', 'w-1: its kubelet v1.32.4 is more than 3 minors older'],
  [['v1.35.4', 'v1.36.3', 'v1.13.9'], 'waiting', 'is newer than the API server'],
  [['v1.37.0', 'v1.37.0', 'v1.13.9'], 'waiting', 'w-1: Talos v1.13.9 supports Kubernetes 1.31 to 1.36, not v1.37.0'],
  [['v1.37.0', 'v1.37.0', 'v1.99.0'], 'succeeded', 'v1.37.0'],
])(
  'the API server, kubelet and Talos versions %s give the state %s',
  async ([gitVersion = '', kubeletVersion, talos], state, text) => {
    const nodeInfo = { kubeletVersion, osImage: `Talos (${talos})` };
    const session = {
      ...EMPTY_KUBERNETES,
      version: async () => gitVersion,
      ...typedLists(sessionListing({ nodes: [{ metadata: { name: 'w-1' }, status: { nodeInfo } }] }).objects),
    };

    const verdict = await versionSkew.check({
      cluster: smallCluster({ controlPlanes: 1 }),
      nodes: [],
      images: new Map(),
      kubernetes: { kind: 'open', session },
      signal: new AbortController().signal,
    });

    expect(verdict).toMatchObject({ state, message: expect.stringContaining(text) });
  },
);
