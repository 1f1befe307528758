/** Tests runs that wait for machines which may never answer without the user's help. */
import { describe, expect, test } from 'vitest';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import { SmallWorld } from '../../../../test/support/small-world.ts';
import { createVirtualClock } from '../../../sim/virtual-clock.ts';
import { CLOCKS_APART } from '../../../observe/discovery/connect.ts';
import type { Reached } from '../../../observe/facts/observation.ts';
import { createEmitter } from './event-emitter.ts';
import type { RunEvent } from './event.ts';
import type { AskToWait } from './stalled-nodes.ts';
import type { RunResult } from '../runner/operation.ts';
import { converge } from '../../apply/converge-operation.ts';
import { runOperation } from '../runner/runner.ts';

const MINUTE_MS = 60_000;

interface Trial {
  readonly world: SmallWorld;
  readonly events: readonly RunEvent[];
  run(ask?: (reasons: string, signal: AbortSignal) => Promise<boolean>): Promise<RunResult>;
  /** The time since the trial began. */
  spentMs(): number;
  /** Calls `act` after `ms` milliseconds. */
  after(ms: number, act: () => void): void;
}

/** `seen` overrides the `reached` state of every machine. */
function trial(seen?: () => Reached | undefined): Trial {
  const clock = createVirtualClock({ idleTurns: 1 });
  const cluster = smallCluster({ controlPlanes: 3 });
  const world = new SmallWorld(cluster, clock);
  const startedAt = clock.now();
  const events: RunEvent[] = [];

  return {
    world,
    events,
    spentMs: () => clock.now() - startedAt,
    after: (ms, act) => void clock.setTimer(ms, act),
    run(ask?: AskToWait) {
      const parts = {
        cluster,
        rendered: new Map(cluster.nodes.map((node) => [node.name, { config: node.name }])),
        images: new Map(),
        observer: {
          async observe(...request: Parameters<SmallWorld['observe']>) {
            const observation = await world.observe(...request);
            const reached = seen?.();
            return reached === undefined
              ? observation
              : { ...observation, nodes: observation.nodes.map((node) => ({ ...node, reached })) };
          },
        },
        ...world.parts(),
        clock,
        emit: createEmitter('run', clock, [(event) => events.push(event)]),
        parallel: 16,
        verify: async () => [],
        assess: async () => ({ conditions: [], causes: [] }),
      };
      const request = { command: 'ichor apply', ...(ask === undefined ? {} : { askToWait: ask }) };

      return clock.run(runOperation(parts, converge(), request, new AbortController().signal));
    },
  };
}

const UNREACHABLE = { kind: 'unreachable', tried: ['10.0.4.101'], code: 'unreachable', why: 'no answer' } as const;

describe('stalled machines', () => {
  test('machines that are off are reported in one prompt within a minute, and the user can stop waiting', async () => {
    const on = trial();
    for (const machine of on.world.machines.values()) machine.isSilent = true;
    const asked: string[] = [];

    const result = await on.run(async (reasons) => {
      asked.push(reasons);
      return false;
    });

    expect(asked).toEqual([expect.stringContaining('cp-1, cp-2, cp-3: nothing answers')]);
    expect(on.spentMs()).toBeLessThan(MINUTE_MS);
    expect(result).toMatchObject({ exit: 5, message: expect.stringContaining('cp-1, cp-2, cp-3') });
  });

  test.each<[string, Reached, string]>([
    [
      'a missing route',
      { ...UNREACHABLE, away: [{ isUp: false, barrier: 'no-route', since: 0 }] },
      'has no route to its network',
    ],
    ['a day of clock skew', { ...UNREACHABLE, why: CLOCKS_APART, hint: 'Compare the clocks.' }, 'Compare the clocks.'],
  ])('%s is also detected for machines that answered earlier', async (_, reached, reason) => {
    let isAway = false;
    const on = trial(() => (isAway ? reached : undefined));
    on.after(20_000, () => (isAway = true));
    let asked = '';

    const result = await on.run(async (reasons) => {
      asked = reasons;
      return false;
    });

    expect(asked).toContain(reason);
    expect(on.spentMs()).toBeLessThan(20_000 + MINUTE_MS);
    expect(result.exit).toBe(5);
  });

  test('the prompt is cancelled when the machines answer, and the run continues', async () => {
    const on = trial();
    for (const machine of on.world.machines.values()) machine.isSilent = true;
    on.after(3 * MINUTE_MS, () => {
      for (const machine of on.world.machines.values()) machine.isSilent = false;
    });
    let isReverted = false;

    const result = await on.run(
      (_, signal) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => {
            isReverted = true;
            reject(signal.reason);
          });
        }),
    );

    expect(isReverted).toBe(true);
    expect(result.exit).toBe(0);
  });

  test('without a terminal, the reason is reported within a minute and the timeout is unchanged', async () => {
    const on = trial();
    on.world.machine('cp-2').isSilent = true;

    const result = await on.run();

    const told = on.events.find((event) => event.kind === 'step-progress' && event.message.includes('nothing answers'));
    expect(told).toMatchObject({ node: 'cp-2', step: 'reach-node/cp-2' });
    expect((told?.time ?? Number.NaN) - (on.events[0]?.time ?? 0)).toBeLessThan(MINUTE_MS);
    expect(result).toMatchObject({ exit: 5, message: expect.stringContaining('after 904 s') });
  });
});
