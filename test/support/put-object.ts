import { servedKinds } from '../../src/sim/cluster/custom-kinds.ts';
import { parseObjectPath } from '../../src/sim/cluster/kinds.ts';
import { writeObject } from '../../src/sim/cluster/written-objects.ts';
import type { Simulation } from '../../src/sim/simulation.ts';

/** Stores an object at its path in the API, through the control plane `machine`. */
export function putObject(simulation: Simulation, machine: string, path: string, object: object): void {
  const written = simulation.act(machine, (turn) => {
    const kinds = Object.values(turn.world.clusters).flatMap((cluster) => servedKinds(cluster, turn.now));
    const parsed = parseObjectPath(path, kinds);

    return parsed && writeObject(turn, parsed, JSON.stringify(object));
  });
  if (written === undefined) throw new Error(`the simulated cluster does not take ${path}`);
}
