import { expect, test } from 'vitest';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { watchBoots } from './boot-watch.ts';

test('a node that was ordered to netboot is not treated as installed after a server restart', async () => {
  const clock = createManualClock();
  const asked = new Set<string>();
  const cluster = smallCluster({ controlPlanes: 0, workers: 2 });
  const ending = new AbortController();
  const start = (address: string) => ({ address, time: clock.now() - 60_000 });

  const { ended } = watchBoots({
    clock,
    dialer: { dial: (host) => void asked.add(host) as undefined },
    credentials: { ca: '', crt: '', key: '' } as never,
    signal: ending.signal,
    cluster: () => cluster,
    diskOf: () => 'from-network',
    isRecorded: () => true,
    isOrdered: (node) => node === 'w-2',
    resetOf: () => undefined,
    catchUp: async () => undefined,
    latestBoots: () =>
      new Map([
        ['w-1', start('10.0.4.151')],
        ['w-2', start('10.0.4.152')],
      ]),
    onStage: async () => undefined,
  });
  await clock.advance(120_000);
  ending.abort();
  await ended;

  expect([...asked]).toEqual(['10.0.4.151']);
});
