import { expect, test } from 'vitest';
import { read } from '../../observe/facts/observation.ts';
import { restartStuckKubelet } from './stuck-api-server.ts';

test.each([
  { when: 'it is stuck', isStuck: true, failures: 0, restarts: 1, notices: [/^restarted/] },
  {
    when: 'the first calls fail',
    isStuck: true,
    failures: 2,
    restarts: 1,
    notices: [/connection reset/, /^restarted/],
  },
  { when: 'it is not stuck', isStuck: false, failures: 0, restarts: 0, notices: [] },
])('a wait restarts the kubelet $restarts times if $when', async (row) => {
  const state = { ...row, calls: 0 };
  const notices: string[] = [];
  const session = {
    async serviceRestart() {
      if (state.failures-- > 0) throw new Error('connection reset');
      state.calls += 1;
      state.isStuck = false;
    },
  };
  const reach = { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) };
  const wait = restartStuckKubelet('cp-1', Object.assign(Object.create(null), { reach }), (text) => notices.push(text));

  for (let turn = 0; turn < 4; turn++) {
    const lagging = [{ part: 'kube-apiserver', why: '', ...(state.isStuck && { needsKubeletRestart: true }) }];
    const nodes = [{ node: 'cp-1', facts: { notInEffect: read(lagging, 'a test') } }];
    await wait(Object.assign(Object.create(null), { nodes }), new AbortController().signal);
  }

  expect(state.calls).toBe(row.restarts);
  expect(notices).toEqual(row.notices.map((pattern) => expect.stringMatching(pattern)));
});
