import { expect, test } from 'vitest';
import { createManualClock } from '../../test/support/manual-clock.ts';
import { messageOf } from './errors.ts';
import { firstConnection } from './first-connection.ts';
import { sleep } from './system.ts';

// Each address says how it ends, and after how many milliseconds.
test.each([
  [['open 1', 'open 0'], 'open 1 at 1'],
  [['open 1600', 'unrouted 0'], 'open 1600 at 1600'],
  [['open 1600', 'silent 99000'], 'open 1600 at 1600'],
  [['silent 99000', 'silent 99000', 'open 5'], 'open 5 at 505'],
  [['refused 2', 'open 5'], 'open 5 at 7'],
  [['refused 2', 'unrouted 0'], 'refused 2; unrouted 0'],
])('%j: %s', async (addresses, expected) => {
  const clock = createManualClock(0);
  const open = async (address: string, signal: AbortSignal) => {
    await sleep(clock, Number(address.split(' ')[1]), signal);
    if (!address.startsWith('open')) throw new Error(address);
    return { address, destroy: () => undefined };
  };

  const outcome = firstConnection(addresses, open, { clock, signal: new AbortController().signal }).then(
    ({ address }) => `${address} at ${clock.now()}`,
    messageOf,
  );
  await clock.advance(2_000);

  expect(await outcome).toBe(expected);
  expect(clock.pending(), 'attempts that are left over').toBe(0);
});
