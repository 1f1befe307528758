/** Power control on simulated BMCs and plugs, in this process. */
import { SIMULATED_LOGIN } from '../../src/base/world.ts';
import { createBootOrderer } from '../../src/netboot/boot/orderer.ts';
import { createPowerLookup, type PowerLookup, type PowerDependencies } from '../../src/providers/power/machines.ts';
import { createRelayedTransport } from '../../src/providers/power/relayed-transport.ts';
import { createPowerDevices, type DeviceOptions } from '../../src/sim/power/devices.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import type { Cluster } from '../../src/spec/model.ts';
import { createMemoryJournal } from './memory-store.ts';

export function simulatedPower(
  cluster: Cluster,
  simulation: Simulation,
  options: DeviceOptions & Partial<PowerDependencies> & { readonly wiredAs?: Cluster | undefined } = {},
): PowerLookup {
  const { clock } = simulation;
  const diskStateOptions = { journal: createMemoryJournal(), cluster: { name: cluster.name, id: 'simulated' } };

  return createPowerLookup({
    cluster,
    clock,
    wire: createRelayedTransport(createPowerDevices((options.wiredAs ?? cluster).nodes, simulation, options)),
    secret: async () => 'sample',
    authority: async () => '',
    sampleLogin: SIMULATED_LOGIN,
    bootServer: (node) => createBootOrderer(diskStateOptions, clock, node),
    ...options,
  });
}
