import { expect, test } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration } from './apply.ts';

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
  readonly config: string;
  readonly send: (config: string) => void;
}

async function running(): Promise<Bench> {
  const clock = createVirtualClock();
  const simulation = createSimulation({ clock, seed: 'follow', machines: [makeMachine(1, {})] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  const config = makeConfig(await makeCluster('https://10.0.4.101:6443'), { role: 'controlplane', hostname: 'node-1' });
  const send = (text: string): void => {
    simulation.act('m1', (turn) =>
      applyConfiguration(turn, { text, mode: 'no-reboot', isDryRun: false }, simulation.validator),
    );
  };
  simulation.act('m1', (turn) =>
    applyConfiguration(turn, { text: config, mode: 'auto', isDryRun: false }, simulation.validator),
  );
  await clock.advance(150_000);

  return { clock, simulation, config, send };
}

function kubeletStarts({ simulation }: Bench): number {
  const notes = simulation.view('m1').run?.services['kubelet']?.notes ?? [];
  return notes.filter(({ message }) => message.startsWith('Started task kubelet')).length;
}

test('the kubelet restarts when its arguments change, but not when a sysctl changes', async () => {
  const bench = await running();
  const before = kubeletStarts(bench);

  bench.send(bench.config.replace('machine:\n', 'machine:\n  sysctls: {vm.max_map_count: "1"}\n'));
  await bench.clock.advance(10_000);
  const afterSysctl = kubeletStarts(bench);
  bench.send(bench.config.replace('kubelet: {', 'kubelet: {extraArgs: {max-pods: "99"}, '));
  await bench.clock.advance(10_000);

  expect(before).toBeGreaterThan(0);
  expect([afterSysctl, kubeletStarts(bench)]).toEqual([before, before + 1]);
  expect(bench.simulation.view('m1').run?.kubelet).toBe('healthy');
});

test('a kubelet with an unknown argument never becomes healthy', async () => {
  const bench = await running();

  bench.send(bench.config.replace('kubelet: {', 'kubelet: {extraArgs: {cloud-config: "/x"}, '));
  await bench.clock.advance(60_000);

  expect(bench.simulation.view('m1').run?.services['kubelet']?.healthy).toBe(false);
});
