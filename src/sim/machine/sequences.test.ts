import { describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration } from './apply.ts';
import { bootstrap } from './etcd.ts';
import { startSequence } from './sequences.ts';
import type { TalosEventData } from './state.ts';

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
}

async function running(count = 1): Promise<Bench> {
  const clock = createVirtualClock();
  const cluster = await makeCluster('https://10.0.4.101:6443');
  const machines = Array.from({ length: count }, (_, index) => makeMachine(index + 1));
  const simulation = createSimulation({ clock, seed: 'sequences', machines });
  for (const name of simulation.names) simulation.power(name, 'on');
  await clock.advance(60_000);

  for (const [index, name] of simulation.names.entries()) {
    const text = makeConfig(cluster, {
      role: 'controlplane',
      hostname: `node-${index + 1}`,
      address: `10.0.4.10${index + 1}`,
      mac: `00:23:24:00:00:0${index + 1}`,
    });
    simulation.act(name, (turn) =>
      applyConfiguration(turn, { text, mode: 'auto', isDryRun: false }, simulation.validator),
    );
  }

  await clock.advance(150_000);
  simulation.act('m1', (turn) => bootstrap(turn, { recoverEtcd: false }));
  await clock.advance(180_000);
  return { clock, simulation };
}

function sequenceEvents(
  simulation: Simulation,
  since: number,
): readonly Extract<TalosEventData, { kind: 'sequence' }>[] {
  const events = simulation.view('m1').run?.events ?? [];
  return events.slice(since).flatMap(({ data }) => (data.kind === 'sequence' ? [data] : []));
}

const RESET = { wholeDisk: false, labels: ['STATE', 'EPHEMERAL'], reboot: true, graceful: false };

describe('sequences', () => {
  it('a second Reboot preempts the first, which ends as canceled', async () => {
    const { simulation } = await running();
    const since = simulation.view('m1').run?.events.length ?? 0;

    const first = simulation.act('m1', (turn) => startSequence(turn, 'reboot', {}));
    const second = simulation.act('m1', (turn) => startSequence(turn, 'reboot', {}));

    expect(first).not.toBe(second);
    expect(sequenceEvents(simulation, since).map((event) => event.error?.code ?? event.action)).toEqual([
      'start',
      'canceled',
      'start',
    ]);
  });

  it('a Reset call during a shutdown succeeds, and the "locked" error appears only in an event without an actor', async () => {
    const { simulation } = await running();
    simulation.act('m1', (turn) => startSequence(turn, 'shutdown', {}));

    const actor = simulation.act('m1', (turn) => startSequence(turn, 'reset', { reset: RESET }));

    const last = simulation.view('m1').run?.events.at(-1);
    expect(actor).not.toBe('');
    expect(last?.actor).toBeUndefined();
    expect(last?.data).toMatchObject({ kind: 'sequence', sequence: 'reset', error: { code: 'locked' } });
  });

  it('a Reset of STATE and EPHEMERAL keeps the installation, and the node reboots into maintenance mode', async () => {
    const { clock, simulation } = await running();

    simulation.act('m1', (turn) => startSequence(turn, 'reset', { reset: RESET }));
    await clock.advance(90_000);

    expect(simulation.inspect()[0]).toMatchObject({ stage: 'maintenance', installedOn: 'sda' });
    expect(simulation.view('m1').machine.installation?.etcd).toBeUndefined();
  });

  it('a Reset of the whole disk leaves the disk unbootable', async () => {
    const { clock, simulation } = await running();

    simulation.act('m1', (turn) => startSequence(turn, 'reset', { reset: { ...RESET, wholeDisk: true, labels: [] } }));
    await clock.advance(90_000);

    expect(simulation.inspect()[0]?.installedOn).toBeUndefined();
    expect(simulation.view('m1').run?.source).toBe('media');
  });

  it('a graceful Reset leaves etcd first, and fails on the last member', async () => {
    const { clock, simulation } = await running(3);

    simulation.act('m3', (turn) => startSequence(turn, 'reset', { reset: { ...RESET, graceful: true } }));
    await clock.advance(11_000);
    const members = Object.values(simulation.world().clusters)[0]?.etcd.members.map((member) => member.machine);
    const single = await running();
    single.simulation.act('m1', (turn) => startSequence(turn, 'reset', { reset: { ...RESET, graceful: true } }));
    await single.clock.advance(15_000);

    expect(members).toEqual(['m1', 'm2']);
    const failed = single.simulation.view('m1').run?.events.findLast(({ data }) => data.kind === 'sequence');
    await single.clock.advance(120_000);

    // The reason is reported once; then the node reboots without the change.
    expect(failed?.data).toMatchObject({ error: { code: 'fatal', message: /failed to leave cluster/ } });
    expect(single.simulation.inspect()[0]).toMatchObject({ stage: 'running', boots: 3, isVoter: true });
  });

  it.each(['shutdown', 'upgrade'] as const)('during the drain of a %s the node is a healthy voter', async (name) => {
    const { clock, simulation } = await running(3);

    simulation.act('m2', (turn) =>
      startSequence(turn, name, { upgrade: { image: { talos: 'v1.13.9' }, stage: false } }),
    );
    await clock.advance(5_000);
    const draining = simulation.view('m2');
    await clock.advance(8_000);

    expect([draining.member?.isUp, draining.run?.services['etcd']?.healthy]).toEqual([true, true]);
    expect([draining.node?.unschedulable, simulation.view('m2').member?.isUp]).toEqual([true, false]);
  });

  it.each([
    ['reboot', {}, 'shutdown', false],
    ['reboot', {}, 'upgrade', false],
    ['reboot', {}, 'reset', true],
    ['upgrade', {}, 'reboot', false],
    ['shutdown', { takesOver: true }, 'upgrade', true],
    ['reboot', { takesOver: true }, 'shutdown', true],
  ] as const)('%s %j preempts a running %s: %s', async (asked, options, underWay, isTakenOver) => {
    const { simulation } = await running();
    simulation.act('m1', (turn) => startSequence(turn, underWay, { reset: RESET }));

    simulation.act('m1', (turn) => startSequence(turn, asked, options));

    expect(simulation.view('m1').run?.sequence?.name).toBe(isTakenOver ? asked : underWay);
  });

  it('if the installer rejects the running version, the node reboots without upgrading', async () => {
    const { clock, simulation } = await running(3);
    const upgrade = { image: { talos: 'v1.16.0' }, stage: false };

    simulation.act('m2', (turn) => startSequence(turn, 'upgrade', { upgrade }));
    await clock.advance(180_000);

    expect(simulation.inspect()[1]).toMatchObject({ talos: 'v1.13.9', stage: 'running', ready: true, boots: 3 });
  });

  it('if the cordon fails because the Kubernetes API is down, an upgrade fails after a minute but a shutdown powers off', async () => {
    const { clock, simulation } = await running(3);
    simulation.power('m1', 'off');
    simulation.power('m2', 'off');

    simulation.act('m3', (turn) => startSequence(turn, 'upgrade', {}));
    await clock.advance(59_000);
    const waiting = simulation.view('m3').run?.stage;
    await clock.advance(60_000);
    simulation.act('m3', (turn) => startSequence(turn, 'shutdown', { takesOver: true }));
    await clock.advance(90_000);

    expect([waiting, simulation.inspect()[2]]).toMatchObject(['upgrading', { boots: 3, power: false }]);
  });

  it('a rebooted node rejoins etcd as the same member', async () => {
    const { clock, simulation } = await running(3);
    const before = simulation.view('m2').member?.id;

    simulation.act('m2', (turn) => startSequence(turn, 'reboot', {}));
    await clock.advance(120_000);

    expect(simulation.view('m2').member?.id).toBe(before);
    expect(simulation.inspect()[1]).toMatchObject({ stage: 'running', ready: true, isVoter: true, boots: 3 });
  });
});
