/** Runs that wait for machines which may not come by themselves. */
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
  /** Since the beginning. */
  spentMs(): number;
  /** So long after the beginning. */
  after(ms: number, act: () => void): void;
}

/** `seen` replaces how every machine is met. */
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

describe('machines that may not come by themselves', () => {
  test('that they are off is said within a minute, once for all, and who does not want to wait is not made to', async () => {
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
      'no route',
      { ...UNREACHABLE, away: [{ isUp: false, barrier: 'no-route', since: 0 }] },
      'has no route to its network',
    ],
    ['clocks a day apart', { ...UNREACHABLE, why: CLOCKS_APART, hint: 'Compare the clocks.' }, 'Compare the clocks.'],
  ])('%s is also noticed of machines that answered before', async (_, reached, reason) => {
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

  test('the question is taken back when they answer, and the run goes on', async () => {
    const on = trial();
    for (const machine of on.world.machines.values()) machine.isSilent = true;
    on.after(3 * MINUTE_MS, () => {
      for (const machine of on.world.machines.values()) machine.isSilent = false;
    });
    let isTakenBack = false;

    const result = await on.run(
      (_, signal) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => {
            isTakenBack = true;
            reject(signal.reason);
          });
        }),
    );

    expect(isTakenBack).toBe(true);
    expect(result.exit).toBe(0);
  });

  test('where there is no terminal to ask the reason is told within a minute, and the wait stays as long as it was', async () => {
    const on = trial();
    on.world.machine('cp-2').isSilent = true;

    const result = await on.run();

    const told = on.events.find((event) => event.kind === 'step-progress' && event.message.includes('nothing answers'));
    expect(told).toMatchObject({ node: 'cp-2', step: 'reach-node/cp-2' });
    expect((told?.time ?? Number.NaN) - (on.events[0]?.time ?? 0)).toBeLessThan(MINUTE_MS);
    expect(result).toMatchObject({ exit: 5, message: expect.stringContaining('after 904 s') });
  });
});
