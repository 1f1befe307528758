import { expect, test } from 'vitest';
import type { AwayPhase } from '../../observe/facts/observation.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import { pendingFirstAnswer, pendingReturn } from './whereabouts.ts';

const UP = true;
const SILENT = false;

/** Phases by how many seconds ago they began. */
function waitFor(...phases: readonly (readonly [boolean, number])[]): string {
  const away = phases.map(([isUp, secondsAgo]): AwayPhase => ({ isUp, since: -secondsAgo * 1000 }));
  const reached = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'not reachable', away } as const;
  const wait = pendingReturn('cp-1', { node: 'cp-1', reached, facts: factsUnread('test') }, 0);
  return wait.waitingFor;
}

test.each([
  ['a closed port on a machine that is up is an install', [[UP, 600]], 'to be installed'],
  [
    'so it is after its address has moved',
    [
      [UP, 600],
      [SILENT, 598],
      [UP, 592],
    ],
    'to be installed',
  ],
  [
    'silence is a reboot',
    [
      [UP, 600],
      [SILENT, 400],
    ],
    'to start again',
  ],
  ['silence from the beginning may be either', [[SILENT, 400]], 'an install and slow firmware'],
  [
    'a short silence may be anything',
    [
      [UP, 600],
      [SILENT, 5],
    ],
    'to come back',
  ],
  [
    'up again, it gets time to start',
    [
      [UP, 600],
      [SILENT, 400],
      [UP, 20],
    ],
    'to come back',
  ],
  [
    'one that stays closed has halted',
    [
      [UP, 900],
      [SILENT, 600],
      [UP, 300],
    ],
    'boot order may begin with the USB drive',
  ],
  ['nothing is known yet', [], 'to come back with its config (not reachable)'],
] as const)('%s', (_name, phases, words) => {
  expect(waitFor(...phases)).toContain(words);
});

test.each<[string, readonly AwayPhase[], RegExp, number?]>([
  ['installs, when an earlier run has sent its config', [{ isUp: UP, since: 0 }], /is still installing, or has halted/],
  [
    'restarts after that',
    [
      { isUp: UP, since: 0 },
      { isUp: SILENT, since: 100_000 },
    ],
    /to start again/,
  ],
  ['gives no sign of itself', [{ isUp: SILENT, since: 0 }], /to answer/, 15 * 60_000],
])('a machine that this run has not met %s', (_, away, waitingFor, patienceMs) => {
  const reached = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'not reachable', away } as const;

  const wait = pendingFirstAnswer('cp-1', { node: 'cp-1', reached, facts: factsUnread('test') }, 200_000);

  expect(wait.waitingFor).toMatch(waitingFor);
  expect(wait.patienceMs).toBe(patienceMs);
});
