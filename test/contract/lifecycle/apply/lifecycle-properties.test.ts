/**
 * Properties of whole runs over simulated machines with scripted faults: calls fail, machines restart, the run itself is killed. The virtual clock makes a run the same every time.
 * `npm run test:faults` tries thousands of them.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { votersOf } from '../../../../src/sim/cluster/etcd.ts';
import type { CallFault, FaultRule } from '../../../../src/sim/faults.ts';
import { onceFor } from '../../../../src/base/once.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { assertSchedules, latenciesOfSchedule } from '../../../support/fault-schedules.ts';

interface Script {
  readonly talos: string;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly cni: 'flannel' | 'none';
  readonly attempts: readonly Attempt[];
}

interface Attempt {
  readonly rules: readonly FaultRule[];
  readonly kill:
    | { readonly machine: number; readonly method: string; readonly nth: number; readonly delayMs: number }
    | undefined;
  readonly befalls: readonly {
    readonly machine: number;
    readonly atMs: number;
    readonly kind: 'silent' | 'restart';
    readonly forMs: number;
  }[];
}

test('with any faults of calls, machines and the run itself: one etcd, created on the first control plane, the same end, and then nothing left to do', async () => {
  await assertSchedules(
    fc.property(scripts(), async (script) => {
      const simulated = await operatorWorld(script, { latencies: latenciesOfSchedule() });
      const watch = watchInvariants(simulated);

      for (const attempt of script.attempts) await runWithFaults(simulated, attempt);
      heal(simulated);
      const healed = await applyUntilDone(simulated);
      const again = await simulated.apply();

      expect(healed.exit, healed.message).toBe(0);
      expect(again.plan).toMatchObject({ steps: [], differences: [] });
      expect(again.outcomes).toEqual([]);
      expect(watch.broken).toEqual([]);
      expect(simulated.births()).toBe(1);
      expect(
        simulated.simulation.inspect().map((machine) => [machine.stage, machine.installedOn, machine.isVoter]),
      ).toEqual(simulated.cluster.nodes.map((node) => ['running', 'sda', node.role === 'controlplane']));
    }),
    6,
  );
});

test('with any faults during a rebuild around workers that were kept: one new etcd, no reboot before it, every worker in it, and then nothing left to do', async () => {
  await assertSchedules(
    fc.property(scripts(), async (script) => {
      const simulated = await startRunning({ ...script, workers: script.workers + 1 });
      wipeControlPlanes(simulated);
      const broken = watchReboots(simulated);

      for (const attempt of script.attempts) await runWithFaults(simulated, attempt);
      heal(simulated);
      const healed = await applyUntilDone(simulated);
      const again = await simulated.apply();

      expect(healed.exit, healed.message).toBe(0);
      expect(again.outcomes).toEqual([]);
      expect(broken).toEqual([]);
      expect(simulated.births()).toBe(2);
      expect(simulated.simulation.views().map(({ node }) => node?.isKubeletUp)).toEqual(
        simulated.cluster.nodes.map(() => true),
      );
    }),
    3,
  );
});

const running = new Map<string, Promise<ReturnType<typeof saveWorld>>>();

/** Schedules with the same cluster begin with the same bring-up. */
async function startRunning({ talos, controlPlanes, workers, cni }: Script): Promise<OperatorWorld> {
  const options = { talos, controlPlanes, workers, cni };
  const start = await onceFor(running, JSON.stringify(options), async () => {
    const first = await operatorWorld(options, { latencies: latenciesOfSchedule() });
    expect(await first.apply()).toMatchObject({ exit: 0 });
    return saveWorld(first);
  });

  return operatorWorld(options, { inside: start() });
}

function wipeControlPlanes(simulated: OperatorWorld): void {
  for (const { name, role } of simulated.cluster.nodes)
    if (role === 'controlplane') simulated.simulation.fault(name, { kind: 'boot-entry', entry: 'reset' });
}

/** No machine reboots before there is a new etcd, and no voter of it ever. */
function watchReboots(simulated: OperatorWorld): readonly string[] {
  const broken: string[] = [];
  onCalls(simulated, /^Reboot$/, ({ call, isVoter }) => {
    if (simulated.births() < 2) broken.push(`${call} before the new etcd`);
    if (isVoter) broken.push(`${call} of a voter`);
  });
  return broken;
}

interface SeenCall {
  readonly call: string;
  /** Before the call. */
  readonly isVoter: boolean;
}

/**
 * Reports each call of these methods once. A learner that can no longer be promoted leaves etcd and reboots: so it matters which machine is
 * called.
 */
function onCalls(simulated: OperatorWorld, methods: RegExp, tell: (seen: SeenCall) => void): void {
  const { simulation } = simulated;
  const told = new Map(simulation.faults.calls);
  let voters = new Set<string>();
  simulation.onChange(() => {
    for (const [call, count] of simulation.faults.calls) {
      const [machine = '', method = ''] = call.split(' ');
      if (methods.test(method) && count > (told.get(call) ?? 0)) tell({ call, isVoter: voters.has(machine) });
      told.set(call, count);
    }
    voters = new Set(simulation.inspect().flatMap(({ name, isVoter }) => (isVoter ? [name] : [])));
  });
}

/** A machine that was restarted in the middle of its install falls back into maintenance: that run fails, and the next one repairs it. */
async function applyUntilDone(simulated: OperatorWorld): ReturnType<OperatorWorld['apply']> {
  const first = await simulated.apply();
  return first.exit === 0 ? first : simulated.apply();
}

/** Rules that must hold at every moment, checked after each change of the world. */
function watchInvariants(simulated: OperatorWorld): { readonly broken: string[] } {
  const broken: string[] = [];
  let votersBefore = 0;
  onCalls(simulated, /^(Reset|Shutdown|BlockDeviceWipe|EtcdRemoveMemberByID)$/, ({ call }) => broken.push(call));
  onCalls(simulated, /^(Reboot|EtcdLeaveCluster)$/, ({ call, isVoter }) => {
    if (isVoter) broken.push(`${call} of a voter`);
  });
  simulated.simulation.onChange(() => {
    if (simulated.births() > 1) broken.push('a second etcd was born');
    const calls = [...simulated.simulation.faults.calls.keys()];
    if (calls.some((call) => call.endsWith(' Bootstrap') && call !== 'cp-1 Bootstrap'))
      broken.push('another node than the first control plane was bootstrapped');

    // By membership: a machine that a fault restarts stays a voter. Only a removal or a leave would take one away.
    const voters = Object.values(simulated.simulation.world().clusters).reduce(
      (sum, { etcd }) => sum + votersOf(etcd).length,
      0,
    );
    if (voters < votersBefore) broken.push(`voters fell from ${votersBefore} to ${voters}`);
    votersBefore = voters;
  });

  return { broken };
}

async function runWithFaults(simulated: OperatorWorld, attempt: Attempt): Promise<void> {
  const stop = new AbortController();
  for (const rule of attempt.rules) simulated.simulation.faults.add(rule);
  const cancels = attempt.befalls.flatMap(({ machine, atMs, kind, forMs }) => {
    const name = nameOf(simulated, machine);
    const begin = simulated.clock.setTimer(atMs, () => simulated.simulation.fault(name, { kind }));
    return kind === 'silent'
      ? [begin, simulated.clock.setTimer(atMs + forMs, () => simulated.simulation.fault(name, { kind: 'heal' }))]
      : [begin];
  });
  const { kill } = attempt;
  const before = new Map(simulated.simulation.faults.calls);
  const unwatch =
    kill === undefined
      ? () => undefined
      : simulated.simulation.onChange(() => {
          const call = `${nameOf(simulated, kill.machine)} ${kill.method}`;
          const count = (simulated.simulation.faults.calls.get(call) ?? 0) - (before.get(call) ?? 0);
          if (count >= kill.nth) simulated.clock.setTimer(kill.delayMs, () => stop.abort());
        });

  // Runs that are not killed end by themselves before long: no run is waited for to its last deadline.
  cancels.push(simulated.clock.setTimer(10 * 60_000, () => stop.abort()));
  await simulated.apply(stop.signal);
  unwatch();
  for (const cancel of cancels) cancel();
  heal(simulated);
}

function heal(simulated: OperatorWorld): void {
  simulated.simulation.faults.clear();
  for (const name of simulated.simulation.names) simulated.simulation.fault(name, { kind: 'heal' });
}

function nameOf(simulated: OperatorWorld, index: number): string {
  const { names } = simulated.simulation;
  return names[index % names.length] ?? '';
}

function scripts(): fc.Arbitrary<Script> {
  const machine = fc.nat(5);
  const method = fc.constantFrom(
    'ApplyConfiguration',
    'Bootstrap',
    'Reboot',
    'Get',
    'List',
    'ServiceList',
    'EtcdMemberList',
    'EtcdStatus',
    'Read',
  );
  const fault = fc.oneof(
    fc.constantFrom<CallFault>({ kind: 'silent' }, { kind: 'reply-held' }, { kind: 'reply-lost' }, { kind: 'broken' }),
    fc.record({ kind: fc.constant('slow' as const), ms: fc.integer({ min: 100, max: 20_000 }) }),
  );
  const rule = fc.record({
    machine: fc.constantFrom('cp-1', 'cp-2', 'cp-3', 'cp-4', 'w-1', 'w-2'),
    method,
    nth: fc.integer({ min: 1, max: 8 }),
    fault,
  });
  const attempt: fc.Arbitrary<Attempt> = fc.record({
    rules: fc.array(rule, { maxLength: 6 }),
    kill: fc.option(
      fc.record({
        machine,
        method: fc.constantFrom('ApplyConfiguration', 'Bootstrap', 'Reboot'),
        nth: fc.integer({ min: 1, max: 2 }),
        delayMs: fc.constantFrom(0, 1, 500, 20_000),
      }),
      { nil: undefined },
    ),
    befalls: fc.array(
      fc.record({
        machine,
        atMs: fc.nat(180_000),
        kind: fc.constantFrom('silent' as const, 'restart' as const),
        forMs: fc.integer({ min: 1_000, max: 120_000 }),
      }),
      { maxLength: 3 },
    ),
  });

  return fc.record({
    talos: fc.constantFrom('v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'),
    controlPlanes: fc.constantFrom(1, 3, 5),
    workers: fc.nat(2),
    cni: fc.constantFrom('flannel' as const, 'none' as const),
    attempts: fc.array(attempt, { minLength: 1, maxLength: 2 }),
  });
}
