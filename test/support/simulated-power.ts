/** Power control on simulated BMCs and plugs, in this process. */
import { SIMULATED_LOGIN } from '../../src/base/world.ts';
import { createBootOrderer } from '../../src/netboot/boot/orderer.ts';
import { createPowerOf, type PowerOf, type PowerParts } from '../../src/providers/power/machines.ts';
import { createRelayedWire } from '../../src/providers/power/relayed-wire.ts';
import { createPowerDevices, type DeviceOptions } from '../../src/sim/power/devices.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import type { Cluster } from '../../src/spec/model.ts';
import { createMemoryJournal } from './memory-store.ts';

export function simulatedPower(
  cluster: Cluster,
  simulation: Simulation,
  options: DeviceOptions & Partial<PowerParts> & { readonly wiredAs?: Cluster | undefined } = {},
): PowerOf {
  const { clock } = simulation;
  const standing = { journal: createMemoryJournal(), cluster: { name: cluster.name, id: 'simulated' } };
  return createPowerOf({
    cluster,
    clock,
    wire: createRelayedWire(createPowerDevices((options.wiredAs ?? cluster).nodes, simulation, options)),
    secret: async () => 'sample',
    authority: async () => '',
    sampleLogin: SIMULATED_LOGIN,
    bootServer: (node) => createBootOrderer(standing, clock, node),
    ...options,
  });
}
