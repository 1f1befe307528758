import { expect, test } from 'vitest';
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
