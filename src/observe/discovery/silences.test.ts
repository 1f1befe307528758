import { expect, test } from 'vitest';
import type { PortState } from '../facts/port-state.ts';
import { Silences } from './silences.ts';

test.each<[string, number, { state?: PortState; tookMs?: number; nextMs?: number; signal?: AbortSignal }]>([
  ['a timeout', 1, {}],
  ['a slow failure of ARP', 1, { state: 'no-host' }],
  ['a quick failure', 2, { tookMs: 0 }],
  ['a slow answer', 2, { state: 'open' }],
  ['a shorter deadline', 2, { nextMs: 9_000 }],
  ['an abort', 2, { signal: AbortSignal.abort() }],
])('a recheck after %s makes %i probes in all', async (_, count, row) => {
  const { state = 'filtered', tookMs = 3_000, nextMs = 3_000, signal = new AbortController().signal } = row;
  let now = 0;
  let probes = 0;
  const probe = new Silences({ now: () => now, setTimer: () => () => undefined }).remembering({
    async look() {
      now += tookMs;
      probes += 1;
      return state;
    },
  });

  await probe.look('node', 50_000, signal, 3_000);

  expect(await probe.look('node', 50_000, new AbortController().signal, nextMs)).toBe(state);
  expect(probes).toBe(count);
});
