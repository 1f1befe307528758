import { expect, test } from 'vitest';
import { read } from '../../../observe/facts/observation.ts';
import { bindStep } from '../../subjects.ts';
import { WaitCauses } from './wait-cause.ts';

const DIAGNOSED_AT = 70_000;

test.each([
  ['no step has ended there', undefined, 'talos-api-closed'],
  ['its step ended before the diagnosis', DIAGNOSED_AT - 1, 'talos-api-closed'],
  ['its step has ended since', DIAGNOSED_AT + 1, undefined],
])('a wait names the fault of another node only from a current diagnosis: %s', async (_, endedAt, rule) => {
  let now = 0;
  const all = [
    { rule: 'talos-api-closed', nodes: ['w-1'], summary: 'w-1 does not answer', consequences: [{ nodes: ['cp-1'] }] },
  ];
  const round = {
    diagnoses: { request() {}, seenTwice: () => [], since: () => [{ all, unusual: all, startedAt: DIAGNOSED_AT }] },
    disruptions: { inProgress: () => [] },
    open: new Set(),
    endedAt: new Map([['w-1', endedAt]]),
  };
  const step = { id: 'node-ready/cp-1', kind: 'node-ready', node: 'cp-1', args: {}, estimateMs: 0, waitsFor: [] };
  const causes = new WaitCauses(
    { clock: { now: () => now }, cluster: { nodes: [] } } as never,
    step as never,
    round as never,
  );
  now = 80_000;

  const cause = await causes.current(
    { what: 'its Node', nodes: ['cp-1'] },
    { nodes: [] } as never,
    false,
    new AbortController().signal,
  );

  expect(cause?.rule).toBe(rule);
});

test.each([
  ['the same crash, with other figures', 'panic: tocommit(19)', 'panic: tocommit(23)', 60],
  ['another crash', 'panic: tocommit(19)', 'no route to host', undefined],
  ['a crash that is new', undefined, 'panic: tocommit(19)', undefined],
])("a reboot's wait ends only when a crash is back: %s", async (_, before, after, endsAfterS) => {
  let now = 0;
  let crash = before;
  const event = () => ({ state: 'Waiting', message: `going to restart forever: exit code 2 (last log "${crash}")` });
  const session = {
    serviceList: async () => [{ id: 'etcd', state: 'Waiting', events: crash === undefined ? [] : [event(), event()] }],
    listResources: async () => [],
    getResource: async () => undefined,
    logs: () => [],
  };
  const reached = { kind: 'secure', address: '10.0.4.11' };
  const reach = { reach: async () => ({ kind: 'open', reached, session }) };
  const seen = (bootId: string) => {
    const facts = { bootId: read(bootId, ''), stage: read({ stage: 'booting', ready: false, unmet: [] }, '') };
    return { nodes: [{ node: 'cp-1', reached, facts }] } as never;
  };
  const round = {
    diagnoses: { request() {}, seenTwice: () => [], since: () => [] },
    disruptions: { inProgress: () => [] },
    open: new Set(),
    endedAt: new Map(),
  };
  const step = { kind: 'restart-node', node: 'cp-1', impact: 'reboot', args: {}, estimateMs: 0, waitsFor: [] };
  const tools = { clock: { now: () => now }, cluster: { nodes: [] }, confirmed: new Set(), reach };
  const causes = new WaitCauses(tools as never, bindStep(step as never), round as never);
  const { signal } = new AbortController();
  await causes.noteCrashes(seen('first'), signal);
  causes.noteCall(seen('first'));
  crash = after;

  let endedAfterS: number | undefined;
  for (now = 15_000; now < 600_000 && endedAfterS === undefined; now += 15_000)
    if ((await causes.current({ what: 'its boot' }, seen('second'), false, signal))?.isFinal) endedAfterS = now / 1_000;

  expect(endedAfterS).toBe(endsAfterS);
});

test.each([
  ['services', 'cri waits for volume "/var/lib" to be mounted'],
  ['install', undefined],
  ['reboot', undefined],
])('a boot that waits for its %s has the note: %s', async (name, note) => {
  let now = 0;
  const events = [{ state: 'Waiting', message: 'Waiting for volume "/var/lib" to be mounted' }];
  const session = {
    serviceList: async () => [{ id: 'cri', state: 'Waiting', events }],
    listResources: async () => [],
    getResource: async () => undefined,
    logs: () => [],
  };
  const reached = { kind: 'secure', address: '10.0.4.11' };
  const reach = { reach: async () => ({ kind: 'open', reached, session }) };
  const stage = read({ stage: 'booting', ready: false, unmet: [{ name, reason: '' }] }, '');
  const seen = { nodes: [{ node: 'cp-1', reached, facts: { stage } }] } as never;
  const step = { kind: 'wait-configured', node: 'cp-1', args: {}, estimateMs: 0, waitsFor: [] };
  const tools = { clock: { now: () => now }, cluster: { nodes: [] }, confirmed: new Set(), reach };
  const causes = new WaitCauses(tools as never, bindStep(step as never), {} as never);

  now = 30_000;
  await causes.current({ what: 'its boot' }, seen, false, new AbortController().signal);

  expect(causes.bootNote(seen)).toBe(note);
});
