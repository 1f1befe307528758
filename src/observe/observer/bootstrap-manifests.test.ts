import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { seen, withApi } from '../../../test/support/step-table.ts';
import { withPasses } from './passes.ts';
import { manifestsObservationPass } from './bootstrap-manifests.ts';
import type { LiveObserver } from './cluster-observer.ts';

test('manifests do not count as synced while the control plane has not generated them', async () => {
  const observer = {
    observe: async () => withApi(seen()),
    kubernetes: { session: () => EMPTY_KUBERNETES },
    reach: { secureSessionOf: () => ({ listResources: async () => [] }) },
  } as unknown as LiveObserver;
  const { observe } = withPasses(observer, [manifestsObservationPass(smallCluster({ controlPlanes: 1 }), () => true)]);

  const { manifests } = await observe(
    { nodes: [], facts: [], kubernetes: true, manifests: true },
    new AbortController().signal,
  );

  expect(manifests).toMatchObject({ kind: 'unread', why: expect.stringContaining('not generated its manifests yet') });
});
