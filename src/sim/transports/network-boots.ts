/** Runs a real network boot for each machine whose firmware attempts one, and cancels it if the firmware stops waiting. */
import { messageOf } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { openDhcpPort } from '../firmware/dhcp-port.ts';
import { bootFromNetwork, type NetworkBoot } from '../firmware/network-boot.ts';
import { finishNetworkBoot, type ServedBoot } from '../machine/power.ts';
import type { Machine } from '../machine/state.ts';
import type { Simulation } from '../simulation.ts';

export interface NetworkBootsOptions {
  readonly simulation: Simulation;
  /** The IPv4 address of the interface that the machines use. */
  readonly address: string;
  onConsole(machine: string, line: string): void;
}

type PendingNetworkBoot = NonNullable<Machine['asksNetwork']>;

/** Returns a function that stops all network boots. */
export async function answerNetworkBoots({ simulation, address, onConsole }: NetworkBootsOptions): Promise<() => void> {
  const port = await openDhcpPort(address);
  const clock = wallClock;
  const activeBoots = new Map<string, { readonly pending: PendingNetworkBoot; readonly controller: AbortController }>();
  let xid = 0x1c_00_00_00;
  const nextXid = (): number => (xid += 1);

  async function run(name: string, pending: PendingNetworkBoot, signal: AbortSignal): Promise<void> {
    const { links, uuid, serial, arch, manufacturer = '', productName: product = '' } = definitionOf(name);
    const { mac = '' } = links[0] ?? {};
    const hardware = { mac, uuid, serial, arch, manufacturer, product };
    const print = (line: string): void => onConsole(name, line);
    const boot = await bootFromNetwork({ port, address, clock, nextXid, print }, hardware, signal).catch(
      (reason: unknown): NetworkBoot => ({ kind: 'next', why: messageOf(reason) }),
    );
    if (signal.aborted || simulation.view(name).machine.asksNetwork !== pending) return;

    if (boot.kind === 'next') print(boot.why);
    simulation.act(name, (turn) => finishNetworkBoot(turn, toServedBoot(boot)));
  }

  function definitionOf(name: string): Machine['definition'] {
    return simulation.view(name).machine.definition;
  }

  const syncBoots = (): void => {
    for (const name of simulation.names) {
      const { asksNetwork } = simulation.view(name).machine;
      const activeBoot = activeBoots.get(name);
      if (activeBoot?.pending === asksNetwork) continue;

      activeBoot?.controller.abort();
      activeBoots.delete(name);
      if (asksNetwork === undefined) continue;

      const controller = new AbortController();
      activeBoots.set(name, { pending: asksNetwork, controller });
      void run(name, asksNetwork, controller.signal);
    }
  };
  const unsubscribe = simulation.onChange(syncBoots);
  syncBoots();

  return () => {
    unsubscribe();
    for (const { controller } of activeBoots.values()) controller.abort();
    port.close();
  };
}

function toServedBoot(boot: NetworkBoot): ServedBoot | undefined {
  if (boot.kind === 'next') return undefined;

  const { talos, schematic, commandLine, lease } = boot;
  const { address: ip = '', prefix = 24, gateway } = lease;

  return {
    talos,
    schematic,
    commandLine,
    lease: { ip, prefix, ...(gateway !== undefined && { gateway }) },
  };
}
