/** A cluster that is made anew with the same secrets: control planes are wiped, and workers are kept as they run. */
import { describe, expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import type { Shape } from '../../../support/cluster-shape.ts';

describe('a rebuild with workers that were kept', () => {
  test('wiped control planes go first; kept workers reboot once the new cluster answers, join it, and a second run does nothing', async () => {
    const simulated = await rebuilt({ controlPlanes: 3, workers: 2 });
    const before = bootsOf(simulated);

    const { plan } = await simulated.plan();
    const result = await simulated.apply();
    const calls = rebootsOf(simulated);
    const again = await simulated.apply();

    const reboots = plan.steps.filter(({ kind }) => kind === 'reboot');
    expect(reboots.map(({ id, impact }) => `${id} ${impact}`)).toEqual(['reboot/w-1 reboot', 'reboot/w-2 reboot']);
    expect(reboots[0]?.waitsFor).toEqual(['kubernetes-api', 'node-ready/cp-1', 'node-ready/cp-2', 'node-ready/cp-3']);
    expect(reboots[0]?.reason.fact).toMatch(
      /^w-1 was kept: its kubelet still belongs to the earlier cluster, which it joined/,
    );
    expect(result.exit, result.message).toBe(0);
    expect(endsOf(simulated, 'bootstrap-etcd/cp-1')).toBeLessThan(startsOf(simulated, 'reboot/w-1'));
    expect(bootsOf(simulated).filter((boot) => before.includes(boot))).toEqual([]);
    expect(calls).toEqual({ 'w-1': 1, 'w-2': 1 });
    expect(simulated.births()).toBe(2);
    expect(again).toMatchObject({ exit: 0, outcomes: [], plan: { steps: [], differences: [] } });
    expect(rebootsOf(simulated)).toEqual(calls);
  });

  test('a worker that answers only when the new cluster is there is found out then, and rebooted', async () => {
    const simulated = await rebuilt({ controlPlanes: 1, workers: 1 });
    simulated.simulation.fault('w-1', { kind: 'silent' });
    healWhenUp(simulated);

    const result = await simulated.apply();

    expect(result.exit, result.message).toBe(0);
    expect(simulated.events.find(({ kind }) => kind === 'step-replanned')).toMatchObject({ step: 'node-ready/w-1' });
    expect(rebootsOf(simulated)).toEqual({ 'w-1': 1 });
  });

  test('a reviewed plan that knew nothing of a kept worker does not reboot it', async () => {
    const simulated = await rebuilt({ controlPlanes: 1, workers: 1 });
    simulated.simulation.fault('w-1', { kind: 'silent' });
    const { plan: expected } = await simulated.plan();
    healWhenUp(simulated);

    const result = await simulated.using((opened) =>
      opened.apply({ command: 'ichor apply', expected }, new AbortController().signal),
    );

    expect(expected.steps.map(({ kind }) => kind)).not.toContain('reboot');
    expect(result).toMatchObject({ exit: 2, message: expect.stringContaining('w-1 would be taken down') });
    expect(rebootsOf(simulated)).toEqual({});
  });

  test.each([
    ['Bootstrap', 'cp-1'],
    ['Reboot', 'w-1'],
  ])(
    'killed right after the %s call and run again, the worker has rebooted once and is in the new cluster',
    async (method, machine) => {
      const simulated = await rebuilt({ controlPlanes: 1, workers: 1 });
      const kill = new AbortController();
      const calls = (): number => simulated.simulation.faults.calls.get(`${machine} ${method}`) ?? 0;
      const before = calls();
      const seen = simulated.simulation.onChange(() => {
        if (calls() > before) kill.abort();
      });

      const first = await simulated.apply(kill.signal);
      seen();
      const second = await simulated.apply();
      const third = await simulated.apply();

      expect(first.exit).toBe(130);
      expect(second.exit, second.message).toBe(0);
      expect(rebootsOf(simulated)).toEqual({ 'w-1': 1 });
      expect(simulated.births()).toBe(2);
      expect(third.outcomes).toEqual([]);
    },
  );

  test('a worker that rebooted by itself before the new etcd was born joins without another reboot', async () => {
    const simulated = await rebuilt({ controlPlanes: 1, workers: 1 });
    simulated.simulation.fault('w-1', { kind: 'restart' });

    const result = await simulated.apply();

    expect(result.exit, result.message).toBe(0);
    expect(rebootsOf(simulated)).toEqual({});
  });
});

test('a control plane that was kept with its etcd while the others were wiped: nothing is bootstrapped, confirmed or not, and it is said what to do; emptied, the cluster is born again', async () => {
  const simulated = await rebuilt({ controlPlanes: 3, confirmed: ['forget:cp-1', 'forget:cp-2', 'forget:cp-3'] }, [
    'cp-1',
    'cp-3',
  ]);
  const stop = new AbortController();
  simulated.clock.setTimer(3 * 60_000, () => stop.abort());

  const { plan } = await simulated.plan();
  await simulated.apply(stop.signal);
  const birthsBeside = simulated.births();
  simulated.simulation.fault('cp-2', { kind: 'boot-entry', entry: 'reset' });
  const emptied = await simulated.apply();

  expect(plan.steps.map(({ kind }) => kind)).not.toContain('bootstrap-etcd');
  expect(plan.findings.find(({ rule }) => rule === 'etcd-kept-alone')).toMatchObject({
    node: 'cp-2',
    message: expect.stringContaining('and cp-1, cp-3 have no data'),
    hint: expect.stringContaining('talosctl -n 10.0.4.102 reset --system-labels-to-wipe EPHEMERAL'),
  });
  expect(birthsBeside).toBe(1);
  expect(emptied.exit, emptied.message).toBe(0);
  expect(simulated.births()).toBe(2);
});

/** Brought up, and some time later the control planes were wiped and wait in maintenance. */
async function rebuilt(options: Shape & WorldOptions, wiped?: readonly string[]): Promise<OperatorWorld> {
  const simulated = await operatorWorld(options, options);
  await simulated.apply();
  const planes = simulated.cluster.nodes.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
  for (const name of wiped ?? planes) simulated.simulation.fault(name, { kind: 'boot-entry', entry: 'reset' });
  await simulated.clock.advance(180_000);
  simulated.events.length = 0;

  return simulated;
}

/** The worker answers again when the new cluster has its first Node. */
function healWhenUp(simulated: OperatorWorld): void {
  const stop = simulated.simulation.onChange(() => {
    if (simulated.simulation.view('cp-1').cluster?.kubernetes.nodes['cp-1']?.hasNetwork !== true) return;
    stop();
    simulated.simulation.fault('w-1', { kind: 'heal' });
  });
}

function bootsOf(simulated: OperatorWorld): readonly (string | undefined)[] {
  return simulated.simulation.inspect().map(({ bootId }) => bootId);
}

/** How often each node was asked to reboot. */
function rebootsOf(simulated: OperatorWorld): Readonly<Record<string, number>> {
  return Object.fromEntries(
    simulated.cluster.nodes.flatMap(({ name }) => {
      const count = simulated.simulation.faults.calls.get(`${name} Reboot`);
      return count === undefined ? [] : [[name, count]];
    }),
  );
}

function startsOf(simulated: OperatorWorld, step: string): number {
  return simulated.events.find((event) => event.step === step && event.kind === 'step-started')?.seq ?? Number.NaN;
}

function endsOf(simulated: OperatorWorld, step: string): number {
  return simulated.events.find((event) => event.step === step && event.kind === 'step-done')?.seq ?? Number.NaN;
}
