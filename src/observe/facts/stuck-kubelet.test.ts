import { expect, test } from 'vitest';
import { restartStuckKubelet } from './stuck-api-server.ts';

const noNode = (ts: number): string =>
  JSON.stringify({
    ts,
    msg: 'Eviction manager: failed to get summary stats',
    err: 'failed to get node info: node "cp-1" not found',
  });
const STUCK = { startedMs: 1_000, createdMs: 5_000, updatedMs: 60_000, log: [noNode(65_000)], api: 'unread' };

function waiting(given: Partial<typeof STUCK> & { failures?: number }) {
  const state = { ...STUCK, failures: 0, ...given };
  const restarts: string[] = [];
  const notices: string[] = [];
  const session = {
    serviceList: async () => [
      { id: 'kubelet', state: 'Running', events: [{ state: 'Running', atMs: state.startedMs }] },
    ],
    getResource: async () => ({ metadata: state }),
    logs: () => state.log,
    async serviceRestart(id: string) {
      if (state.failures-- > 0) throw new Error('connection reset');
      restarts.push(id);
      state.startedMs = 70_000;
    },
  };
  const reach = { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) };
  const wait = restartStuckKubelet('cp-1', Object.assign(Object.create(null), { reach }), (text) => notices.push(text));
  const observation = Object.assign(Object.create(null), { kubernetes: { kind: state.api } });
  return { restarts, notices, poll: () => wait(observation, new AbortController().signal) };
}

test.each<[string, Parameters<typeof waiting>[0], number]>([
  ['it has reached no API server, and the pod has changed', {}, 1],
  ['the first call fails', { failures: 1 }, 1],
  ['it has reached an API server before', { log: [JSON.stringify({ ts: 65_000, msg: 'Failed to update lease' })] }, 0],
  ['it knew no Node only before the change', { log: [noNode(2_000)] }, 0],
  ['the pod has its first version', { updatedMs: 5_000 }, 0],
  ['it has started since the change', { startedMs: 61_000 }, 0],
  ['the Kubernetes API answers', { api: 'read' }, 0],
])('the kubelet is restarted at most once, and only if it is stuck: %s', async (_, given, count) => {
  const { restarts, notices, poll } = waiting(given);

  for (let turn = 0; turn < 3; turn++) await poll();

  expect(restarts).toEqual(Array.from({ length: count }, () => 'kubelet'));
  expect(notices).toHaveLength(count);
});
