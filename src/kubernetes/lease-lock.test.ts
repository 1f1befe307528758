import { expect, test } from 'vitest';
import { createManualClock, type ManualClock } from '../../test/support/manual-clock.ts';
import { IchorError } from '../base/errors.ts';
import { LeaseLock } from './lease-lock.ts';
import type { LeaseServer } from './leases.ts';
import type { Lease } from './port.ts';

const place = { namespace: 'kube-system', name: 'ichor' };
const { signal } = new AbortController();

interface Bench {
  /** Whether the API server answers. */
  isUp: boolean;
  lease: Lease | undefined;
  readonly clock: ManualClock;
  /** Creates the lock of a run whose clock is off by `skewMs`. */
  readonly lockOf: (holder: string, skewMs?: number) => LeaseLock;
}

function bench(): Bench {
  let version = 0;
  const clock = createManualClock();
  const isCurrent = (before: Lease | undefined): boolean => {
    if (!on.isUp) throw new IchorError('unreachable', 'the API server is away');
    return before?.resourceVersion === on.lease?.resourceVersion;
  };
  const server: LeaseServer = {
    async lease() {
      isCurrent(undefined);
      return on.lease;
    },
    async writeLease({ before, terms }) {
      if (!isCurrent(before)) return undefined;
      version += 1;
      on.lease = { ...terms, resourceVersion: String(version) };
      return on.lease;
    },
    async deleteLease(_, before) {
      if (isCurrent(before)) on.lease = undefined;
    },
  };
  const on: Bench = {
    isUp: true,
    lease: undefined,
    clock,
    lockOf: (holder, skewMs = 0) =>
      new LeaseLock({
        clock: { ...clock, now: () => clock.now() + skewMs },
        session: () => server,
        place,
        holder,
        hasEnded: async (other) => other === 'ended',
      }),
  };

  return on;
}

test('when two runs race for the Lease, one wins and the other sees it as taken', async () => {
  const { lockOf } = bench();
  const one = lockOf('one');
  const two = lockOf('two');

  const attempts = await Promise.all([one.take(signal), two.take(signal)]);
  const loser = attempts[0].kind === 'held' ? two : one;

  expect(attempts.map(({ kind }) => kind).toSorted()).toEqual(['held', 'unread']);
  expect(await loser.take(signal)).toMatchObject({ kind: 'taken', isAlive: false, freeInMs: 30_000 });
});

test.each([-3_600_000, 0, 3_600_000])(
  'a holder keeps the Lease by renewing it, even with clocks %i ms apart',
  async (skewMs) => {
    const { clock, lockOf } = bench();
    const other = lockOf('two', skewMs);
    await lockOf('one').take(signal);

    await other.take(signal);
    await clock.advance(7_000);
    const soon = await other.take(signal);
    await clock.advance(120_000);

    expect(soon).toMatchObject({ kind: 'taken', holder: 'one', isAlive: true });
    expect(await other.take(signal)).toMatchObject({ kind: 'taken', holder: 'one' });
  },
);

test.each([-3_600_000, 3_600_000])(
  "a killed run's Lease is free once no renewal has been seen for its whole duration",
  async (skewMs) => {
    const on = bench();
    const other = on.lockOf('two', skewMs);
    on.lease = { holder: 'one', durationMs: 30_000, acquiredAt: 0, renewedAt: 0, transitions: 2, resourceVersion: 'a' };

    const kinds = [(await other.take(signal)).kind];
    await on.clock.advance(29_000);
    kinds.push((await other.take(signal)).kind);
    await on.clock.advance(1_000);
    kinds.push((await other.take(signal)).kind);

    expect(kinds).toEqual(['taken', 'taken', 'held']);
    expect(on.lease).toMatchObject({ holder: 'two', transitions: 3 });
  },
);

test('the lock survives an API server outage, and its holder notices a takeover', async () => {
  const on = bench();
  const one = on.lockOf('one');
  await one.take(signal);

  on.isUp = false;
  const away = await one.take(signal);
  await on.clock.advance(600_000);
  on.isUp = true;
  await on.clock.advance(7_000);
  const renewed = on.lease?.renewedAt;
  on.lease = { holder: 'two', durationMs: 30_000, acquiredAt: 0, renewedAt: 0, transitions: 1, resourceVersion: 'b' };

  expect(away).toEqual({ kind: 'unread', why: 'the API server is away' });
  expect(on.clock.now() - (renewed ?? 0)).toBeLessThan(7_000);
  expect(await one.take(signal)).toMatchObject({ kind: 'taken', holder: 'two' });
});

test("releasing deletes the Lease and stops renewals, but leaves another run's Lease alone", async () => {
  const on = bench();
  const one = on.lockOf('one');
  const two = on.lockOf('two');
  await one.take(signal);
  await two.take(signal);

  await two.release();
  const kept = on.lease?.holder;
  await one.release();
  await on.clock.advance(60_000);

  expect([kept, on.lease, on.clock.pending()]).toEqual(['one', undefined, 0]);
});

test('the Lease of a run that is known to have ended is taken over at once', async () => {
  const on = bench();
  await on.lockOf('ended').take(signal);

  expect(await on.lockOf('next').take(signal)).toEqual({ kind: 'held' });
  expect(on.lease).toMatchObject({ holder: 'next', transitions: 1 });
});
