/** A cluster that is up, on the simulator, at which a test types commands in its own process. */
import { onTestFinished } from 'vitest';
import type { Simulation } from '../../src/sim/simulation.ts';
import { KUBERNETES_VERSIONS } from '../talos/cluster/versions.ts';
import type { Blueprint } from '../talos/lab/backend.ts';
import { Lab } from '../talos/lab/lab.ts';
import { openSimulatedBackend } from '../talos/lab/simulated-backend.ts';

export interface SimulatedLab {
  readonly lab: Lab;
  readonly simulation: Simulation;
  readonly folder: string;
}

/** One control plane and no worker on Talos 1.13, unless `wanted` says otherwise. It is closed with the test. */
export async function simulatedLab(wanted: Partial<Blueprint> = {}): Promise<SimulatedLab> {
  const blueprint = {
    controlPlanes: 1,
    workers: 0,
    talos: '1.13.9',
    kubernetes: KUBERNETES_VERSIONS.newer,
    ...wanted,
  } as const;
  const backend = await openSimulatedBackend(blueprint);
  const lab = new Lab(backend, () => undefined);
  onTestFinished(() => lab.close());
  await lab.ichor('apply --yes');

  return { lab, simulation: backend.simulation, folder: backend.folder };
}
