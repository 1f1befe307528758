import { expect, test, vi } from 'vitest';
import { stopAdvertising } from './advertised-address.ts';

test.each([
  ['the new address', '10.0.0.33', [true, true, true], 0],
  ['the old address', '10.0.0.13', [false, false, true], 1],
])('an API server that advertises %s is restarted as often as needed', async (_, address, answers, restarts) => {
  const containerRestart = vi.fn();
  const containers = async () => [{ id: 'a', name: 'kube-apiserver', isRunning: true }];
  const node = { name: 'cp-3', session: { containers, containerRestart } };
  const endpoints = [{ addresses: ['10.0.0.11'] }, { addresses: [address] }];
  const server = { get: async () => ({ metadata: { name: 'kubernetes' }, endpoints }) };
  const step = { args: { from: '10.0.0.13' } };
  const given = [];

  for (const time of [0, 60_000, 240_000]) {
    const context = { clock: { now: () => time }, report() {} };
    given.push(await stopAdvertising(step as never, node as never, server as never, context as never));
  }

  expect([given, containerRestart.mock.calls.length]).toEqual([answers, restarts]);
});
