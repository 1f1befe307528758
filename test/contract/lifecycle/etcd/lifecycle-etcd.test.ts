/** etcd as it behaves on real control planes: slow pulls, members that leave, and somebody who bootstraps twice. */
import { expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { bootstrap, leaveEtcdCluster } from '../../../../src/sim/machine/etcd.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { withoutPrecautions } from '../../../../src/lifecycle/core/plan/plan.ts';

test('an image of etcd that takes minutes to come is waited for: one Bootstrap, and never a second that would cancel the pull', async () => {
  const simulated = await operatorWorld({ controlPlanes: 1 }, { latencies: { etcdPull: 200_000 } });

  const result = await simulated.apply();

  expect(result.exit, result.message).toBe(0);
  expect(simulated.simulation.faults.calls.get('cp-1 Bootstrap')).toBe(1);
  expect(simulated.births()).toBe(1);
});

test('an image of etcd that cannot be pulled is named while it is waited for, with the reason from the log of the node', async () => {
  const simulated = await operatorWorld({ controlPlanes: 1 });
  simulated.simulation.fault('cp-1', { kind: 'image-missing', image: 'registry.k8s.io/etcd' });
  simulated.clock.setTimer(400_000, () => simulated.simulation.fault('cp-1', { kind: 'heal' }));

  const result = await simulated.apply();

  expect(result.exit, result.message).toBe(0);
  expect(waitsOf(simulated, 'bootstrap-etcd/cp-1')).toContainEqual(
    expect.stringMatching(/registry\.k8s\.io\/etcd:\S+ cannot be pulled: .*no such host/),
  );
  expect(simulated.simulation.faults.calls.get('cp-1 Bootstrap')).toBe(1);
});

test('a control plane whose etcd has left is rebooted, and is a voter again', async () => {
  const simulated = await operatorWorld({ controlPlanes: 3 });
  await simulated.apply();
  simulated.simulation.act('cp-3', leaveEtcdCluster);

  const { plan } = await simulated.plan();
  const result = await simulated.apply();

  expect(withoutPrecautions(plan.steps).map(({ id, impact }) => `${id} ${impact}`)).toEqual([
    'restart-etcd/cp-3 reboot',
    'join-etcd/cp-3 none',
    expect.stringContaining('node-ready/cp-3'),
  ]);
  expect(result.exit, result.message).toBe(0);
  expect(simulated.simulation.inspect().map(({ isVoter }) => isVoter)).toEqual([true, true, true]);
});

test('while one control plane joins as a learner, the next says for whom it waits', async () => {
  const simulated = await operatorWorld({ controlPlanes: 3 });

  await simulated.apply();

  const waits = [...waitsOf(simulated, 'join-etcd/cp-2'), ...waitsOf(simulated, 'join-etcd/cp-3')];
  expect(waits).toContainEqual(expect.stringMatching(/to join after cp-[23] \(etcd accepts one new member at a time/));
  expect(waits).toContainEqual(expect.stringMatching(/voting member \(\w+ is still a learner/));
});

function waitsOf(simulated: OperatorWorld, step: string): readonly string[] {
  return simulated.events.flatMap((event) =>
    event.kind === 'step-waiting' && event.step === step ? [event.what] : [],
  );
}

test('two control planes that were both bootstrapped stop plan and apply, which say which one is in use and what to reset', async () => {
  const simulated = await operatorWorld({ controlPlanes: 3 });
  const stop = new AbortController();

  // Somebody else bootstraps cp-2 a moment later.
  const ends = simulated.simulation.onChange(() => {
    if ((simulated.simulation.faults.calls.get('cp-1 Bootstrap') ?? 0) === 0 || stop.signal.aborted) return;
    stop.abort();
    simulated.clock.setTimer(1_500, () =>
      simulated.simulation.act('cp-2', (turn) => bootstrap(turn, { recoverEtcd: false })),
    );
  });
  await simulated.apply(stop.signal);
  ends();
  await simulated.clock.advance(300_000);

  const { plan } = await simulated.plan();
  const result = await simulated.apply();
  const { conditions } = await simulated.status();

  expect(simulated.births()).toBe(2);
  expect(plan).toMatchObject({ steps: [], findings: [{ severity: 'error', rule: 'separate-etcds' }] });
  expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('2 separate etcd clusters') });
  expect(result.hint).toContain('talosctl -n 10.0.4.102 reset --system-labels-to-wipe EPHEMERAL --graceful=false');
  expect(result.hint).not.toContain('talosctl -n 10.0.4.101 reset');
  expect(conditions.find(({ name }) => name === 'etcd-members')?.message).toContain('separate etcd clusters');
});

test('a lost majority: etcd begins again with the saved database, also when the run is killed in between, and nothing of the cluster is lost', async () => {
  const options = { controlPlanes: 3, workers: 1 } as const;
  const simulated = await operatorWorld(options);
  await simulated.apply();

  for (const name of ['cp-2', 'cp-3']) {
    simulated.simulation.fault(name, { kind: 'boot-entry', entry: 'reset' });
    simulated.simulation.power(name, 'off');
  }

  await simulated.clock.advance(30_000);
  const confirmed = await operatorWorld(
    { ...options },
    { ...options, inside: simulated, confirmed: ['erase:cp-1', 'forget:cp-2', 'forget:cp-3'] },
  );
  const snapshot = createMemoryDatabaseFile('saved.db');
  const recover = (signal: AbortSignal, on = confirmed) =>
    on.using((opened) => opened.run(operations.recover({ snapshot }), {}, signal));

  const unconfirmed = await recover(new AbortController().signal, simulated);
  const kill = new AbortController();
  const ends = simulated.simulation.onChange(() => {
    if ((simulated.simulation.faults.calls.get('cp-1 Reset') ?? 0) > 0) kill.abort();
  });
  const killed = await recover(kill.signal);
  ends();
  await simulated.clock.advance(120_000);
  const result = await recover(new AbortController().signal);

  expect(unconfirmed).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm forget:cp-2,forget:cp-3') });
  expect(killed.exit).toBe(130);
  expect(result.exit, result.message).toBe(0);
  expect(simulated.simulation.faults.calls.get('cp-1 Reset')).toBe(1);

  const { cluster } = simulated.simulation.view('cp-1');
  expect(Object.keys(cluster?.kubernetes.nodes ?? {}).toSorted()).toEqual(['cp-1', 'cp-2', 'cp-3', 'w-1']);
  expect(cluster?.etcd.members.map(({ machine }) => machine)).toEqual(['cp-1']);
});
