import { describe, expect, test } from 'vitest';
import { seen, stepOf } from '../../../test/support/step-table.ts';
import { BusyError, IchorError } from '../../base/errors.ts';
import { changeConfig } from '../../lifecycle/config/steps/change-config.ts';
import type { Step } from '../../lifecycle/core/step/step.ts';
import { uncordon } from '../../lifecycle/core/precautions/uncordon.ts';
import type { ApplyStatus, ClusterState } from '../watch/state.ts';
import { createApplier } from './applier.ts';
import { classifyRunResult, type Attempt } from './attempt.ts';
import { clustersBefore } from './order.ts';
import { createRedactor } from '../../secrets/redact.ts';

const CHANGE: Step = stepOf(changeConfig, {});
const UNCORDON = stepOf(uncordon, {});
const FAILED: Attempt = { kind: 'failed', message: 'w-1 broke' };

/** Creates replicas that share their records. Commits are named a1, a2 …, and each descends from the previous commit. */
function fleet(first: string[] = []) {
  const stored = new Map<string, unknown>();
  const world = {
    now: 0,
    isStoreDown: false,
    runs: [] as string[],
    next: { kind: 'ended', hasChanged: true } as Attempt,
  };
  const records = {
    read: async (cluster: string) => stored.get(cluster),
    async update(cluster: string, _: string, change: () => unknown) {
      if (world.isStoreDown) throw new Error('the store is away');
      stored.set(cluster, change());
    },
  };
  const stateOf = (name: string) =>
    ({ name, file: `${name}.yaml`, spec: { name, nodes: [], limits: {} } }) as unknown as ClusterState;
  const replica = (onRun = () => {}) => {
    const actor = createApplier({
      order: { first, isByFiles: false },
      states: () => ['production', 'staging'].map(stateOf),
      branch: { line: 'main', includes: async (commit, earlier) => earlier <= commit },
      async attempt({ state }, work) {
        world.runs.push(`${state.name} ${state.revision} ${work}`);
        onRun();
        return world.next;
      },
    });
    return async (name: string, revision: string, steps = [CHANGE], more: { poll?: object; state?: object } = {}) => {
      const state = { ...stateOf(name), revision, ...more.state };
      const poll = {
        spec: state.spec,
        plan: { steps, differences: [], findings: [] },
        observation: seen(),
        evidence: {},
        conditions: [],
        ...more.poll,
      };
      const host = { signal: new AbortController().signal, redactor: createRedactor(), say() {} };
      const environment = { store: { records }, clock: { now: () => world.now } };
      let told: ApplyStatus | undefined;
      await actor.act({
        state,
        poll,
        host,
        environment,
        report: (_: unknown, { apply }: ClusterState) => (told = apply),
      } as never);

      return told;
    };
  };

  return { world, replica };
}

test('production waits until another replica has seen staging healthy at the same commit', async () => {
  const { world, replica } = fleet(['staging']);
  const one = replica();
  const other = replica();
  const unwell = { poll: { conditions: [{ state: 'failed', title: 'etcd', message: 'down' }] } };
  await other('staging', 'a1', []);

  for (const happen of [async () => {}, () => other('staging', 'a2'), () => other('staging', 'a2', [], unwell)]) {
    await happen();
    expect((await one('production', 'a2'))?.message).toContain('staging must be updated first');
  }

  expect(await other('staging', 'a2', [])).toMatchObject({ state: 'applied', hasRun: true });
  await one('production', 'a2');

  expect(world.runs).toEqual(['staging a2 all', 'production a2 all']);
});

test('a commit that fails on staging is never retried or applied to production, but production is still uncordoned', async () => {
  const { world, replica } = fleet(['staging']);
  world.next = FAILED;
  await replica()('staging', 'a1');

  expect(await replica()('staging', 'a1')).toMatchObject({
    state: 'failed',
    message: expect.stringContaining('w-1 broke'),
  });
  expect((await replica()('production', 'a1', [UNCORDON, CHANGE]))?.message).toContain(
    'staging must be updated first, but its update has failed',
  );
  expect(world.runs).toEqual(['staging a1 all', 'production a1 leftovers']);
});

test('a failure is cleared once the commit has been applied manually', async () => {
  const { world, replica } = fleet();
  world.next = FAILED;
  await replica()('staging', 'a1');

  expect(await replica()('staging', 'a1', [])).toMatchObject({ state: 'applied' });
  expect(await replica()('staging', 'a1')).toMatchObject({ state: 'failed' });
  expect(world.runs).toHaveLength(2);
});

test('a failure is kept in memory until it can be saved to the store', async () => {
  const { world, replica } = fleet();
  const one = replica(() => (world.isStoreDown = true));
  world.next = FAILED;
  await expect(one('staging', 'a1')).rejects.toThrow('away');

  world.isStoreDown = false;

  await one('staging', 'a1');
  await replica()('staging', 'a1');

  expect(world.runs).toHaveLength(1);
});

test.each([
  ['a replica has an older commit', 'a1', {}, 'already received commit a2'],
  [
    'a manual run is in progress',
    'a3',
    { poll: { run: { holder: '`ichor apply`' } } },
    'being changed by `ichor apply`',
  ],
  ['a newer commit has an error', 'a2', { state: { fileError: { message: 'a typo' } } }, 'a typo'],
])('nothing runs while %s', async (_, revision, more, words) => {
  const { world, replica } = fleet();
  await replica()('staging', 'a2', []);

  expect((await replica()('staging', revision, [CHANGE], more))?.message).toContain(words);
  expect(world.runs).toEqual([]);
});

test('a run that cannot start is retried with exponential backoff', async () => {
  const { world, replica } = fleet();
  const one = replica();
  world.next = { kind: 'refused', message: 'the factory does not answer' };
  const minutes = [];

  for (let minute = 0; minute < 16; minute += 1) {
    world.now = minute * 60_000;
    expect((await one('staging', 'a1'))?.state).toBe('held');
    if (world.runs.splice(0).length > 0) minutes.push(minute);
  }

  expect(minutes).toEqual([0, 1, 3, 7, 15]);
});

test('interrupted runs resume while they make progress, and fail after ten attempts without progress', async () => {
  const { world, replica } = fleet();
  world.next = { kind: 'interrupted' };

  for (let node = 0; node < 12; node += 1) await replica()('staging', 'a1', [{ ...CHANGE, id: `change/${node}` }]);
  for (let again = 0; again < 12; again += 1) await replica()('staging', 'a1');

  expect(world.runs).toHaveLength(22);
  expect((await replica()('staging', 'a1'))?.message).toContain('interrupted without progress');
});

test.each([
  [[], false, []],
  [[], true, ['a', 'b']],
  [['d'], false, ['d']],
  [['d'], true, ['d', 'a', 'b']],
  [['b', 'c', 'a'], false, ['b']],
])('with --order %j (files listed individually: %s), cluster c comes after %j', (first, isByFiles, before) => {
  expect(clustersBefore('c', ['a', 'b', 'c', 'd'], { first, isByFiles })).toEqual(before);
});

describe('a run', () => {
  const busy = new BusyError('taken', {});
  const failedBy = (error: IchorError) => [{ kind: 'failed', error }];

  test.each([
    ['that is stopped', { exit: 130 }, true, 'interrupted'],
    [
      'that is stopped after a step has failed',
      { exit: 130, outcomes: failedBy(new IchorError('deadline', '')) },
      true,
      'failed',
    ],
    ['that finds the Lease held by another run', { exit: 4, error: busy, outcomes: failedBy(busy) }, true, 'busy'],
    ['that does not reach the factory', { exit: 5, error: new IchorError('unreachable', '') }, false, 'refused'],
    ['whose configs are wrong', { exit: 1, error: new IchorError('invalid-input', '') }, false, 'failed'],
    ['that leaves the cluster unhealthy', { exit: 3 }, true, 'failed'],
    ['that leaves steps to a person', { exit: 2 }, true, 'ended'],
  ])('%s (%j, begun: %s) counts as %s', (_, result, hasBegun, kind) => {
    expect(classifyRunResult({ outcomes: [], ...result } as never, hasBegun).kind).toBe(kind);
  });
});
