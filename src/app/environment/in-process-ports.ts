/** Reaches the machines of a simulation in the same process by function calls, which saves TLS and the encoding of each message. */
import { createInProcessKubernetesConnector } from '../../kubernetes/in-process.ts';
import type { PortState } from '../../observe/facts/port-state.ts';
import type { Simulation } from '../../sim/simulation.ts';
import { createInProcessNetwork, type InProcessNetwork } from '../../sim/transports/in-process.ts';
import { apiServerAt, machineAt, TALOS_PORT } from '../../sim/transports/reach.ts';
import { createInProcessConnector } from '../../talos-api/in-process.ts';
import type { Environment } from './environment.ts';

export function inProcessPorts(
  simulation: Simulation,
  network: InProcessNetwork = createInProcessNetwork(simulation),
): NonNullable<Environment['ports']> {
  const { clock } = simulation;
  return {
    talos: createInProcessConnector({ clock, network }),
    kubernetes: createInProcessKubernetesConnector(clock, network),
    probe: { look: async (host, port) => portState(simulation, host, port) },
  };
}

function portState(simulation: Simulation, host: string, port: number): PortState {
  if (port !== TALOS_PORT && apiServerAt(simulation, host, port) !== undefined) return 'open';
  const view = machineAt(simulation, host);
  if (view === undefined) return 'filtered';
  return port === TALOS_PORT && view.run.api.kind !== 'down' ? 'open' : 'refused';
}
