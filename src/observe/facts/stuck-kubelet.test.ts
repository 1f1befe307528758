import { expect, test } from 'vitest';
import { isKubeletStuck } from './stuck-kubelet.ts';

const noNode = (ts: number): string =>
  JSON.stringify({
    ts,
    msg: 'Eviction manager: failed to get summary stats',
    err: 'failed to get node info: node "cp-1" not found',
  });

const STUCK = {
  name: 'kube-apiserver',
  startedMs: 1_000,
  createdMs: 5_000,
  updatedMs: 60_000,
  log: [noNode(65_000)],
  hasStatus: false,
};

test.each<[string, Partial<typeof STUCK>, boolean]>([
  ['it has reached no API server, and the pod has changed', {}, true],
  [
    'it has reached an API server before',
    { log: [JSON.stringify({ ts: 65_000, msg: 'Failed to update lease' })] },
    false,
  ],
  ['it knew no Node only before the change', { log: [noNode(2_000)] }, false],
  ['the pod has its first version', { updatedMs: 5_000 }, false],
  ['it has started since the change', { startedMs: 61_000 }, false],
  ['it reports the status of the pod', { hasStatus: true }, false],
  ['the pod is another one', { name: 'kube-scheduler' }, false],
])('whether a kubelet is stuck if %s', async (_, given, isStuck) => {
  const state = { ...STUCK, ...given };
  const pod = { name: state.name, wanted: { metadata: state }, status: state.hasStatus ? {} : undefined };
  const source = {
    session: { logs: () => state.log },
    options: {},
    services: [{ id: 'kubelet', state: 'Running', events: [{ state: 'Running', atMs: state.startedMs }] }],
  };

  expect(
    await isKubeletStuck(Object.assign(Object.create(null), pod), Object.assign(Object.create(null), source)),
  ).toBe(isStuck);
});
