import { expect, test } from 'vitest';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { sessionOver } from '../../../test/support/router-session.ts';
import { RecentReads } from './recent-reads.ts';
import type { OpenConnection } from '../discovery/node-connection.ts';

const connection: OpenConnection = {
  kind: 'open',
  reached: { kind: 'secure', address: '10.0.0.1' },
  session: sessionOver(() => undefined),
  identity: { macs: [] },
  talos: 'v1.13.9',
  status: undefined,
};

test('any caller can reuse an observation for half a second', async () => {
  const clock = createManualClock();
  const looks = new RecentReads(clock);

  looks.keep('cp-1', { connection, isFullRead: false });

  expect([looks.recent('cp-1'), looks.recent('cp-1'), looks.recent('cp-2')]).toEqual([
    connection,
    connection,
    undefined,
  ]);

  await clock.advance(500);
  expect(looks.recent('cp-1')).toBeUndefined();
});

test('a full observation is handed out once, and only while it is fresh', async () => {
  const clock = createManualClock();
  const looks = new RecentReads(clock);

  looks.keep('cp-1', { connection, isFullRead: false });
  expect(looks.takeFullRead('cp-1')).toBeUndefined();
  looks.keep('cp-1', { connection, isFullRead: true });
  expect([looks.takeFullRead('cp-1'), looks.takeFullRead('cp-1')]).toEqual([connection, undefined]);

  looks.keep('cp-1', { connection, isFullRead: true });
  await clock.advance(5_000);
  expect(looks.takeFullRead('cp-1')).toBeUndefined();
});

test('the age of a slow observation is counted from its end', async () => {
  const clock = createManualClock();
  const looks = new RecentReads(clock);
  looks.keep('before', { connection, isFullRead: true });
  await clock.advance(1);
  const startedAt = clock.now();
  looks.keep('w-1', { connection, isFullRead: true });
  await clock.advance(20_000);

  expect([looks.since(startedAt, 'w-1'), looks.since(startedAt, 'before')]).toEqual([connection, undefined]);
  looks.endRun(startedAt);

  expect([looks.takeFullRead('w-1'), looks.takeFullRead('before')]).toEqual([connection, undefined]);
});
