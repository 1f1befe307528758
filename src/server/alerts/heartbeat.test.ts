import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { sendHeartbeats } from './heartbeat.ts';

/** `owned` tells for each cluster whether this replica polls it. Replicas share `stored`. */
function replica(owned: Record<string, boolean>, stored?: Map<string, unknown>) {
  const seen = { pings: 0, isDelivering: true };
  let listener: (event: object) => void = () => {};
  const watch = {
    states: () => Object.entries(owned).map(([name, isMine]) => ({ name, isMine })),
    subscribe: (given: typeof listener) => ((listener = given), () => {}),
  };
  const records = {
    read: async (cluster: string) => stored?.get(cluster),
    update: async (cluster: string, _: string, change: () => unknown) => stored?.set(cluster, change()),
  };
  sendHeartbeats(watch as never, {
    heartbeat: async () => void (seen.pings += 1),
    store: { records, isShared: stored !== undefined } as never,
    log: { debug() {}, info() {}, warn() {}, error() {} },
    isDelivering: () => seen.isDelivering,
  });
  const poll = async (name: string, outcome: object = { poll: {} }): Promise<number> => {
    listener({ kind: 'looked', state: { name, isMine: true, ...outcome } });
    await setImmediate();
    return seen.pings;
  };

  return { seen, poll };
}

test.each([
  ['has stalled', undefined],
  ['fails', { poll: {}, error: {} }],
  ['has no valid file', {}],
])("one cluster's polls do not hide that another's loop %s", async (_, outcome) => {
  const { poll } = replica({ home: true, lab: true });
  expect([await poll('home'), await poll('lab')]).toEqual([0, 1]);

  if (outcome !== undefined) await poll('lab', outcome);

  expect([await poll('home'), await poll('home'), await poll('lab')]).toEqual([1, 1, 2]);
});

test('a replica does not hide that another is dead, or cannot deliver', async () => {
  const stored = new Map();
  const first = replica({ home: true, lab: false }, stored);
  const second = replica({ home: false, lab: true }, stored);
  await second.poll('lab');
  expect([await first.poll('home'), await first.poll('home')]).toEqual([1, 1]);

  second.seen.isDelivering = false;
  expect([await second.poll('lab'), await first.poll('home')]).toEqual([0, 1]);

  second.seen.isDelivering = true;
  expect([await second.poll('lab'), await first.poll('home')]).toEqual([1, 2]);
});
