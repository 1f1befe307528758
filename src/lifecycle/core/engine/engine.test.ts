/** Tests the guarantees that the engine gives for any step, using fake step kinds. */
import { describe, expect, test } from 'vitest';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import { SmallWorld } from '../../../../test/support/small-world.ts';
import { IchorError } from '../../../base/errors.ts';
import { createVirtualClock, type VirtualClock } from '../../../sim/virtual-clock.ts';
import { createEmitter } from './event-emitter.ts';
import { runSteps, type StepOutcome } from './engine.ts';
import type { RunEvent } from './event.ts';
import { read, unread, type Observation } from '../../../observe/facts/observation.ts';
import { done, due, pending, type StepDefinition } from '../step/step-kind.ts';
import type { Impact, Step } from '../step/step.ts';

function step(
  id: string,
  options: { readonly node?: string; readonly waitsFor?: readonly string[]; readonly impact?: Impact } = {},
): Step {
  const { node, waitsFor = [], impact = 'none' } = options;
  return {
    v: 1,
    id,
    kind: 'test',
    ...(node === undefined ? {} : { node }),
    args: {},
    reason: { fact: 'test' },
    impact,
    preconditions: [],
    facts: [],
    waitsFor,
    waitingFor: `${id} to end`,
    estimateMs: 1_000,
  };
}

interface Bench {
  readonly clock: VirtualClock;
  readonly events: RunEvent[];
  /** Reports every node as registered and running, as in a long-established cluster. */
  readonly observe: () => Promise<Observation>;
  run(steps: readonly Step[], kind: StepDefinition, signal?: AbortSignal): Promise<readonly StepOutcome[]>;
}

function bench(workers = 0): Bench {
  const clock = createVirtualClock({ idleTurns: 1 });
  const cluster = smallCluster({ controlPlanes: 1, workers });
  const world = new SmallWorld(cluster, clock);
  const events: RunEvent[] = [];
  const observe = async (): Promise<Observation> => {
    const seen = await world.observe(
      { nodes: cluster.nodes.map((node) => node.name), facts: [], kubernetes: false },
      new AbortController().signal,
    );
    const nodes = seen.nodes.map((node) => ({
      ...node,
      reached: { kind: 'secure' as const, address: '10.0.4.9' },
      facts: {
        ...node.facts,
        stage: read({ stage: 'running', ready: true, unmet: [] }, 'test'),
        etcd: unread<never>('test'),
        kubernetesNode: read(
          { name: node.node, internalIps: [], kubelet: '', ready: true, waitsForCni: false, schedulable: true },
          'test',
        ),
      },
    }));

    return { ...seen, nodes };
  };

  return {
    clock,
    events,
    observe,
    run(steps, kind, signal = new AbortController().signal) {
      const emit = createEmitter('run', clock, [(event) => events.push(event)]);
      return clock.run(
        runSteps(
          {
            cluster,
            observer: { observe },
            tools: world.tools(),
            clock,
            emit,
            parallel: 8,
            kindOf: () => kind,
          },
          steps,
          signal,
        ),
      );
    },
  };
}

/** A step kind that acts once and is done `lastsMs` later. */
function timedKind(
  clock: VirtualClock,
  lastsMs: number,
  log: { readonly begun: string[]; busy: number; most: number },
): StepDefinition {
  const begunAt = new Map<string, number>();
  const ended = new Set<string>();

  return {
    kind: 'test',
    scope: 'node',
    reads: [],
    readsKubernetes: false,
    deadlineMs: 600_000,
    describe: (of) => of.id,
    judge(of) {
      const begun = begunAt.get(of.id);
      if (begun === undefined) return due(`${of.id} to begin`);
      if (clock.now() - begun < lastsMs) return pending(`${of.id} to end`);
      if (!ended.has(of.id)) log.busy -= 1;
      ended.add(of.id);
      return done('it ended');
    },
    action: {
      admit: () => ({ kind: 'go' }),
      async run(of) {
        begunAt.set(of.id, clock.now());
        log.begun.push(of.id);
        log.busy += 1;
        log.most = Math.max(log.most, log.busy);
        return { kind: 'accepted' };
      },
    },
  };
}

describe('runSteps', () => {
  test('a step starts when its dependencies are done, and independent steps run in parallel', async () => {
    const on = bench();
    const log = { begun: [], busy: 0, most: 0 };

    const outcomes = await on.run(
      [step('a'), step('b'), step('c', { waitsFor: ['a', 'b'] })],
      timedKind(on.clock, 5_000, log),
    );

    expect(outcomes.map((outcome) => outcome.kind)).toEqual(['done', 'done', 'done']);
    expect(log).toMatchObject({ begun: ['a', 'b', 'c'], most: 2 });
    const at = (kind: string, id: string): number =>
      on.events.find((event) => event.kind === kind && event.step === id)?.time ?? Number.NaN;
    expect(at('step-started', 'c')).toBeGreaterThanOrEqual(Math.max(at('step-done', 'a'), at('step-done', 'b')));
  });

  test('a step that is already done is skipped without running its action', async () => {
    const on = bench();
    const log = { begun: [], busy: 0, most: 0 };
    const kind: StepDefinition = { ...timedKind(on.clock, 0, log), judge: () => done('seen') };

    expect(await on.run([step('a')], kind)).toMatchObject([{ kind: 'skipped' }]);
    expect(log.begun).toEqual([]);
    expect(on.events.at(-1)).toMatchObject({ kind: 'step-skipped', evidence: 'seen', step: 'a' });
  });

  test('a failed step blocks its direct and indirect dependents, and no other step', async () => {
    const on = bench();
    const log = { begun: [], busy: 0, most: 0 };
    const good = timedKind(on.clock, 1_000, log);
    const kind: StepDefinition = {
      ...good,
      judge: (of, seen) =>
        of.id === 'a' ? { kind: 'failed', code: 'failed', message: 'broken' } : good.judge(of, seen),
    };

    const outcomes = await on.run(
      [step('a'), step('b', { waitsFor: ['a'] }), step('c', { waitsFor: ['b'] }), step('d')],
      kind,
    );

    expect(outcomes.map((outcome) => `${outcome.step.id} ${outcome.kind}`)).toEqual([
      'a failed',
      'b blocked',
      'c blocked',
      'd done',
    ]);
  });

  test('a wait ends at its deadline and says what it waited for', async () => {
    const on = bench();
    const kind: StepDefinition = {
      kind: 'test',
      scope: 'node',
      reads: [],
      readsKubernetes: false,
      deadlineMs: 60_000,
      describe: (of) => `do ${of.id}`,
      judge: () => pending('the moon', 'Look up.'),
    };

    const [outcome] = await on.run([step('a')], kind);

    expect(outcome).toMatchObject({
      kind: 'failed',
      error: {
        code: 'deadline',
        message: expect.stringMatching(/^do a: timed out after 6\d s waiting for the moon$/),
        hint: 'Look up.',
      },
    });

    const waits = on.events.filter((event) => event.kind === 'step-waiting');
    expect(waits.length).toBeGreaterThanOrEqual(6);
    expect(new Set(waits.map((event) => event.since)).size).toBe(1);
  });

  const LOST = ['unreachable', 'deadline', 'interrupted'] as const;

  test.each(LOST)('after a lost reply (%s), the step observes before it repeats the call', async (code) => {
    const on = bench();
    let calls = 0;
    let arrived = false;
    const kind: StepDefinition = {
      kind: 'test',
      scope: 'node',
      reads: [],
      readsKubernetes: false,
      deadlineMs: 60_000,
      describe: (of) => of.id,
      judge: () => (arrived ? done('it had arrived') : due('it')),
      action: {
        admit: () => ({ kind: 'go' }),
        async run() {
          calls += 1;
          on.clock.setTimer(2_000, () => (arrived = true));
          throw new IchorError(code, 'the connection broke');
        },
      },
    };

    expect(await on.run([step('a')], kind)).toMatchObject([{ kind: 'done' }]);
    expect(calls).toBe(1);
  });

  test('any error other than a lost reply fails the step at once', async () => {
    const on = bench();
    const kind: StepDefinition = {
      kind: 'test',
      scope: 'node',
      reads: [],
      readsKubernetes: false,
      deadlineMs: 60_000,
      describe: (of) => of.id,
      judge: () => due('it'),
      action: {
        admit: () => ({ kind: 'go' }),
        run: () => Promise.reject(new IchorError('failed', 'the node refuses')),
      },
    };

    expect(await on.run([step('a')], kind)).toMatchObject([
      { kind: 'failed', error: { code: 'failed', message: 'the node refuses' } },
    ]);
  });

  test('an abort ends every step without reporting a failure', async () => {
    const on = bench();
    const stop = new AbortController();
    on.clock.setTimer(3_000, () => stop.abort());

    const outcomes = await on.run(
      [step('a'), step('b', { waitsFor: ['a'] })],
      timedKind(on.clock, 60_000, { begun: [], busy: 0, most: 0 }),
      stop.signal,
    );

    expect(outcomes.map((outcome) => outcome.kind)).toEqual(['interrupted', 'blocked']);
    expect(on.events.some((event) => event.kind === 'step-failed')).toBe(false);
  });

  test('workers are disrupted one at a time, and the queued workers report why they wait', async () => {
    const on = bench(3);
    const log = { begun: [], busy: 0, most: 0 };
    const reboots = ['w-1', 'w-2', 'w-3'].map((node) => step(`reboot/${node}`, { node, impact: 'reboot' }));

    const outcomes = await on.run(reboots, timedKind(on.clock, 30_000, log));

    expect(outcomes.map((outcome) => outcome.kind)).toEqual(['done', 'done', 'done']);
    expect(log.most).toBe(1);
    expect(on.events.some((event) => event.kind === 'step-waiting' && event.what.includes('its turn'))).toBe(true);
  });

  test('a control plane whose etcd state is unknown is not disrupted', async () => {
    const on = bench();

    const [outcome] = await on.run(
      [step('reboot/cp-1', { node: 'cp-1', impact: 'reboot' })],
      timedKind(on.clock, 1, { begun: [], busy: 0, most: 0 }),
    );

    expect(outcome).toMatchObject({
      kind: 'failed',
      error: { code: 'refused', message: expect.stringContaining('could not read the state of etcd') },
    });
  });
});
