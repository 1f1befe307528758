import { expect, test } from 'vitest';
import type { LeaseAttempt } from '../../../kubernetes/lease-lock.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { createVirtualClock } from '../../../sim/virtual-clock.ts';
import { RunLease, type RunLeaseDeps } from './run-lease.ts';

const HELD: LeaseAttempt = { kind: 'held' };
const SILENT: LeaseAttempt = { kind: 'unread', why: 'no route' };
const TAKEN: LeaseAttempt = { kind: 'taken', holder: 'a reboot', isAlive: false, freeInMs: 30_000 };

test.each([
  ['never answers', [], [], 'unwritable'],
  ['shows a holder, and goes silent', [TAKEN], [], 'lab is locked by a reboot'],
  ['shows a holder, misses a call, and gives the Lease', [TAKEN, SILENT, HELD], [], 'held'],
  ['is down, while another shows a holder', [], [{ ...TAKEN, isAlive: true }], 'lab is being changed by a reboot'],
])('a run whose API server %s', async (_, answers: LeaseAttempt[], ofOther: LeaseAttempt[], expected) => {
  const clock = createVirtualClock();
  const lock = { take: () => Promise.resolve(answers.shift() ?? SILENT) } as unknown as RunLeaseDeps['lock'];
  const findServer = async () => void answers.push(...ofOther);
  const lease = new RunLease({ cluster: 'lab', clock, lock, findServer, report: () => undefined });
  const observation = { nodes: [], kubernetes: { kind: 'read' } } as unknown as Observation;

  const result = lease.acquire(observation, new AbortController().signal).then(({ kind }) => kind, String);
  await clock.advance(60_000);

  expect(await result).toContain(expected);
});
