/** A running simulated cluster that answers over TLS in real time, beside its file and its world file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { wallClock } from '../src/base/system.ts';
import { renderBundle } from '../src/secrets/bundle.ts';
import { createSimulation, type Simulation } from '../src/sim/simulation.ts';
import { openSockets } from '../src/sim/transports/sockets.ts';
import { bringUpSimulated, specOf } from './simulated-cluster.ts';

export function withCluster<T>(size: number, measure: (folder: string) => Promise<T>): Promise<T> {
  return withServedCluster(specOf(size), measure);
}

export async function withServedCluster<T>(
  spec: string,
  measure: (folder: string, simulation: Simulation) => Promise<T>,
): Promise<T> {
  const { bundle, state } = await bringUpSimulated(spec);
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  writeFileSync(join(folder, 'cluster.yaml'), spec);
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle), { mode: 0o600 });
  const simulation = createSimulation({ clock: wallClock, seed: state.seed, machines: [], state });
  const sockets = openSockets({ simulation, speed: 1, worldFile: join(folder, 'world.json') });

  try {
    await sockets.settled();
    return await measure(folder, simulation);
  } finally {
    simulation.close();
    await sockets.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
