import { expect, test } from 'vitest';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import { pendingFirstAnswer, pendingReturn } from './whereabouts.ts';
import type { AwayPhase } from '../../observe/facts/port-state.ts';

const UP = true;
const SILENT = false;

/** Each phase is a pair: whether the machine was up, and how many seconds ago the phase began. */
function waitFor(...phases: readonly (readonly [boolean, number])[]): string {
  const away = phases.map(([isUp, secondsAgo]): AwayPhase => ({ isUp, since: -secondsAgo * 1000 }));
  const reached = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'not reachable', away } as const;
  const wait = pendingReturn('cp-1', { node: 'cp-1', reached, facts: factsUnread('test') }, 0);
  return wait.waitingFor;
}

test.each([
  ['a machine that is up with a closed port is installing', [[UP, 600]], 'to be installed'],
  [
    'a machine is still installing after an address change',
    [
      [UP, 600],
      [SILENT, 598],
      [UP, 592],
    ],
    'to be installed',
  ],
  [
    'a long silence means a reboot',
    [
      [UP, 600],
      [SILENT, 400],
    ],
    'to start again',
  ],
  ['silence from the start may be an install or a reboot', [[SILENT, 400]], 'an install with slow firmware'],
  [
    'a short silence may be anything',
    [
      [UP, 600],
      [SILENT, 5],
    ],
    'to come back',
  ],
  [
    'a rebooted machine gets time to start',
    [
      [UP, 600],
      [SILENT, 400],
      [UP, 20],
    ],
    'to come back',
  ],
  [
    'a rebooted machine whose port stays closed has halted',
    [
      [UP, 900],
      [SILENT, 600],
      [UP, 300],
    ],
    'may have booted from the USB drive',
  ],
  ['nothing is known yet', [], 'to come back with its config (not reachable)'],
] as const)('%s', (_name, phases, words) => {
  expect(waitFor(...phases)).toContain(words);
});

test.each<[string, readonly AwayPhase[], RegExp, number?]>([
  ['is installing a config from an earlier run', [{ isUp: UP, since: 0 }], /installing or halted/],
  [
    'is rebooting after its install',
    [
      { isUp: UP, since: 0 },
      { isUp: SILENT, since: 100_000 },
    ],
    /to start again/,
  ],
  ['does not respond at all', [{ isUp: SILENT, since: 0 }], /to answer/, 15 * 60_000],
])('a machine that this run has not reached yet %s', (_, away, waitingFor, patienceMs) => {
  const reached = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'not reachable', away } as const;

  const wait = pendingFirstAnswer('cp-1', { node: 'cp-1', reached, facts: factsUnread('test') }, 200_000);

  expect(wait.waitingFor).toMatch(waitingFor);
  expect(wait.patienceMs).toBe(patienceMs);
});

test.each([
  ['is up with a closed API', UP],
  ['is silent', SILENT],
])('the wait for a new machine that %s names the halt, and how to wipe an old Talos', (_, isUp) => {
  const away = [{ isUp, since: 0 }];
  const reached = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'not reachable', away } as const;

  const { hint, isoHint } = pendingFirstAnswer('cp-1', { node: 'cp-1', reached, facts: factsUnread('test') }, 10_000);

  expect(hint).not.toContain('ISO');
  expect(isoHint).toMatch(/The ISO halts.*"Reset system disk"/);
});
