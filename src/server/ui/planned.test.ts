import { expect, test } from 'vitest';
import type { PollResult } from '../../app/watch/state.ts';
import type { Cause } from '../../health/diagnose.ts';
import { plannedWorkOf } from './planned.ts';

function pollWith(down: readonly string[], disruptions: Pick<PollResult, 'run' | 'rebooting'>): PollResult {
  const nodes = ['cp-1', 'cp-2', 'w-1'].map((node) => ({
    node,
    reached: { kind: down.includes(node) ? 'unreachable' : 'secure' },
    facts: { kubernetesNode: { kind: 'read', value: { ready: true, schedulable: true } } },
  }));

  return { observation: { nodes }, ...disruptions } as unknown as PollResult;
}

const cause = (severity: Cause['severity'], ...nodes: string[]) =>
  ({ rule: 'any', severity, nodes }) as unknown as Cause;
const RUN = { holder: '`ichor apply`', nodes: ['cp-1'] };

test.each([
  ['a run', { run: RUN }, 'updating'],
  ['an announced reboot', { rebooting: ['cp-1'] }, 'rebooting'],
])('%s explains the outage of its node, and no other', (_, disruptions, word) => {
  const alone = plannedWorkOf(pollWith(['cp-1'], disruptions));
  const besideDeadNode = plannedWorkOf(pollWith(['cp-1', 'w-1'], disruptions));
  const causes = [cause('error', 'cp-1'), cause('error', 'w-1'), cause('error'), cause('warning')];

  expect(alone).toMatchObject({ badge: { word }, explainsCluster: true });
  expect(causes.map((one) => alone?.explainsCause(one))).toEqual([true, false, true, false]);
  expect(causes.map((one) => besideDeadNode?.explainsCause(one))).toEqual([true, false, false, false]);
  expect(besideDeadNode?.stateOf('w-1')).toBeUndefined();
});

test('a run that takes no node down explains no error', () => {
  const work = plannedWorkOf(pollWith([], { run: { ...RUN, nodes: [] } }));

  expect(work?.explainsCause(cause('error'))).toBe(false);
});
