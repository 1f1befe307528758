/** The container engine's network, on the simulator. */
import type { Simulation } from '../../../src/sim/simulation.ts';
import { addressOf, machineOf, SITE } from '../cluster/site.ts';
import type { Site } from './backend.ts';

export class SimulatedSite implements Site {
  readonly #simulation: Simulation;
  readonly #addresses = new Map<string, string>();
  #gateway: string = SITE.gateway;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  addressOf(node: string): string {
    return this.#addresses.get(machineOf(node)) ?? addressOf(machineOf(node));
  }

  setAddress(node: string, address: string): void {
    this.#addresses.set(machineOf(node), address);
  }

  async setGateway(address: string): Promise<void> {
    this.#gateway = address;
  }

  /** Gives a machine that is about to start the address that was set for it. */
  plugIn(machine: string): void {
    const ip = this.#addresses.get(machine);
    const subnet = this.#gateway.replace(/\d+$/, '0/24');
    if (ip !== undefined) this.#simulation.fault(machine, { kind: 'moved', subnet, gateway: this.#gateway, ip });
  }
}
