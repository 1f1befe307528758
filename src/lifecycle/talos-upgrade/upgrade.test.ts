/** Tests upgrade runs: their safety checks, and the states that no fault may ever cause. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { inCi } from '../../../test/support/runs.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { CallTrouble } from '../../../test/support/small-world.ts';
import type { Plan } from '../core/plan/plan.ts';
import { bench, NEW, OLD, planOf, run, type Bench } from '../../../test/support/upgrade-bench.ts';
import { probed } from '../../../test/support/probed.ts';

describe('the run', () => {
  test('every node gets the new schematic, quorum holds, and at most one control plane and two workers are down at once', async () => {
    const on = bench(smallCluster({ controlPlanes: 3, workers: 4, maxUnavailable: 2 }));
    const seen = watch(on);

    const first = await run(on);
    const second = await run(on);

    expect(first).toMatchObject({ exit: 0 });
    expect(on.world.calls).toEqual([
      'upgrade cp-1',
      'upgrade cp-2',
      'upgrade cp-3',
      ...['w-1', 'w-2', 'w-3', 'w-4'].map((node) => `upgrade ${node}`),
    ]);
    expect(on.world.summary().every((line) => line.endsWith('runs v1.13.9 b'))).toBe(true);
    expect(second).toMatchObject({ exit: 0, outcomes: [], plan: { steps: [], differences: [] } });
    expect(seen()).toEqual({ mostPlanes: 1, mostWorkers: 2, fewestVoters: 2 });
  });

  test('the only voter is not upgraded until the user confirms it by name', async () => {
    const on = bench(smallCluster({ controlPlanes: 1 }));

    const plan = await planOf(on);
    const refused = await run(on);
    on.confirmed = ['reboot:cp-1'];
    const done = await run(on);

    expect(plan.findings).toMatchObject([
      { rule: 'only-voter', hint: expect.stringContaining('--confirm reboot:cp-1') },
    ]);
    expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm reboot:cp-1') });
    expect(done.exit).toBe(0);
    expect(on.world.calls).toEqual(['upgrade cp-1']);
  });

  test('a node that falls back to its old image stops the rollout before another node is disrupted', async () => {
    const on = bench(smallCluster({ controlPlanes: 3, workers: 1 }));
    on.world.machine('cp-2').fallsBack = true;

    const result = await run(on);

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('cp-2 rebooted and still runs v1.13.9') });
    expect(on.world.calls).toEqual(['upgrade cp-1', 'upgrade cp-2']);
  });

  test('a worker that is already down counts towards the limit, so the others wait', async () => {
    const on = bench(smallCluster({ controlPlanes: 1, workers: 2 }));
    on.image = OLD;
    on.world.machine('w-1').schematic = NEW.schematicId;
    on.world.machine('w-2').isOn = false;
    const stop = new AbortController();
    on.clock.setTimer(5 * 60_000, () => stop.abort());

    await run(on, { nodes: new Set(['w-1']) }, stop.signal);

    expect(on.world.calls).toEqual([]);
    expect(
      on.events.some((event) => event.kind === 'step-waiting' && event.what.includes('w-2 is down or not Ready')),
    ).toBe(true);
  });

  test('a worker that an earlier run just took down counts towards the limit, although its Node is still Ready', async () => {
    const on = bench(smallCluster({ controlPlanes: 1, workers: 2 }));
    on.world.machine('cp-1').schematic = NEW.schematicId;
    on.world.machine('w-2').upgrading = { since: on.clock.now(), installer: NEW.installer };
    const awayAtCall: string[][] = [];
    on.world.onCall = (moment) => {
      if (moment === 'before') awayAtCall.push([...on.world.away()]);
    };

    const result = await run(on, { nodes: new Set(['w-1']) });

    expect(result.exit).toBe(0);
    expect(on.world.calls).toEqual(['upgrade w-1']);
    expect(awayAtCall).toEqual([[]]);
  });

  test('a lost reply never causes a second upgrade call', async () => {
    const on = bench(smallCluster({ controlPlanes: 3 }));
    on.world.trouble = (_, n) => (n === 1 ? 'reply-lost' : undefined);

    const result = await run(on);

    expect(result.exit).toBe(0);
    expect(on.world.calls).toEqual(['upgrade cp-1', 'upgrade cp-2', 'upgrade cp-3']);
  });

  test('upgrades discovered after the bring-up need their own approval, and are not added to a reviewed plan', async () => {
    const on = bench(smallCluster({ controlPlanes: 3 }));
    const late = on.world.machine('cp-3');
    late.etcd = { cluster: 1, since: on.clock.now() };
    const asked: (readonly string[])[] = [];
    const approve = async (plan: Plan): Promise<boolean> => {
      asked.push(plan.steps.map(({ id }) => id));
      return true;
    };

    const reviewed = await run(on, { expected: await planOf(on), approve });
    late.etcd = { cluster: 1, since: on.clock.now() };
    const free = await run(on, { approve });

    expect(reviewed).toMatchObject({
      exit: 2,
      message: expect.stringContaining('which the reviewed plan does not include'),
    });
    expect(free.exit).toBe(0);
    expect(asked).toEqual([
      ['join-etcd/cp-3', 'node-ready/cp-3'],
      ['join-etcd/cp-3', 'node-ready/cp-3'],
      probed(['save-etcd', 'upgrade/cp-1', 'probe-pods/first', 'upgrade/cp-2', 'upgrade/cp-3']),
    ]);
  });
});

interface Faults {
  readonly trouble: readonly { readonly n: number; readonly what: CallTrouble }[];
  readonly silences: readonly { readonly node: string; readonly atMs: number; readonly forMs: number }[];
  readonly kills: readonly { readonly atMs: number }[];
}

const NAMES = ['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2', 'w-3'];

function anyFaults(): fc.Arbitrary<Faults> {
  const atMs = fc.integer({ min: 0, max: 900_000 });
  return fc.record({
    trouble: fc.array(
      fc.record({ n: fc.integer({ min: 1, max: 10 }), what: fc.constantFrom('broken', 'reply-lost', 'reply-held') }),
      { maxLength: 4 },
    ),
    silences: fc.array(
      fc.record({ node: fc.constantFrom(...NAMES), atMs, forMs: fc.integer({ min: 1_000, max: 300_000 }) }),
      { maxLength: 3 },
    ),
    kills: fc.array(fc.record({ atMs }), { maxLength: 3 }),
  });
}

describe('with any fault', () => {
  test('the run keeps quorum, respects the limits, upgrades no node twice, and always reaches the same state', async () => {
    await fc.assert(
      fc.property(anyFaults(), async (faults) => {
        const on = bench(smallCluster({ controlPlanes: 3, workers: 3, maxUnavailable: 2 }));
        const seen = watch(on);
        on.world.trouble = (_, n) => faults.trouble.find((trouble) => trouble.n === n)?.what;

        for (const { node, atMs, forMs } of faults.silences) {
          on.clock.setTimer(atMs, () => (on.world.machine(node).isSilent = true));
          on.clock.setTimer(atMs + forMs, () => (on.world.machine(node).isSilent = false));
        }

        for (const { atMs } of faults.kills) {
          const kill = new AbortController();
          on.clock.setTimer(atMs, () => kill.abort());
          await run(on, {}, kill.signal);
        }

        for (let again = 0; again < 4; again += 1) if ((await run(on)).exit === 0) break;
        const last = await run(on);

        expect(last).toMatchObject({ exit: 0, outcomes: [], plan: { steps: [], differences: [] } });
        expect(on.world.summary().every((line) => line.endsWith('runs v1.13.9 b'))).toBe(true);
        expect(on.world.doubled).toEqual([]);
        expect(on.world.births).toEqual(['cp-1']);

        const { mostPlanes, mostWorkers, fewestVoters } = seen();
        expect(mostPlanes).toBe(1);
        expect(mostWorkers).toBeLessThanOrEqual(2);
        expect(fewestVoters).toBe(2);
      }),
      { numRuns: inCi(200, 15) },
    );
  });
});

interface Most {
  readonly mostPlanes: number;
  readonly mostWorkers: number;
  /** The lowest number of other healthy voters at any upgrade call to a control plane. */
  readonly fewestVoters: number;
}

/** Samples the simulated cluster at every observation and every call. */
function watch(on: Bench): () => Most {
  const most = { mostPlanes: 0, mostWorkers: 0, fewestVoters: Number.POSITIVE_INFINITY };
  on.onLook = () => {
    const away = on.world.away();
    most.mostPlanes = Math.max(most.mostPlanes, away.filter((name) => name.startsWith('cp')).length);
    most.mostWorkers = Math.max(most.mostWorkers, away.filter((name) => name.startsWith('w')).length);
  };
  on.world.onCall = (moment) => {
    const [, node] = (on.world.calls.at(-1) ?? '').split(' ');
    if (moment !== 'before' || node?.startsWith('cp') !== true) return;
    const left = on.world.healthyVoters().filter((name) => name !== node).length;
    most.fewestVoters = Math.min(most.fewestVoters, left);
  };

  return () => most;
}
