/**
 * Simulated worlds as they were at one moment. Schedules that begin with a running cluster share its bring-up: each goes on from there, with a clock
 * and machines of its own.
 */
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { createVirtualClock } from '../../src/sim/virtual-clock.ts';
import type { OperatorWorld } from './example-world.ts';
import { latenciesOfSchedule } from './fault-schedules.ts';

export type WorldMachines = Pick<OperatorWorld, 'simulation' | 'clock' | 'bundle' | 'images' | 'factories' | 'proxmox'>;

/** Of a file without virtual machines and schematics of its own: the factories begin again as they were at first. */
export function saveWorld({ simulation, clock, bundle, images }: OperatorWorld): () => WorldMachines {
  const state = simulation.world();
  const startMs = clock.now();
  const known = new Map(images);

  return () => {
    const own = createVirtualClock({ startMs });
    const factories = createSimFactories(own);
    const built = new Map(known);
    const machines = createSimulation({
      clock: own,
      seed: state.seed,
      machines: [],
      state,
      latencies: latenciesOfSchedule(),
      imageSource: async (reference) => built.get(reference),
      pull: factories.pull,
    });

    return { clock: own, bundle, images: built, factories, simulation: machines, proxmox: undefined };
  };
}
