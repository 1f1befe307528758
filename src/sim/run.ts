/** Runs a whole simulation and serves it on sockets. Used by `ichor sim`, `ichor rehearse` and third-party tests. */
import { networkInterfaces } from 'node:os';
import type { Clock } from '../base/system.ts';
import { SIMULATED_POWER, socketKey, type SocketAddress } from '../base/world.ts';
import { openClockServer } from './clock/clock-server.ts';
import { shareClockInProcess } from './clock/following-clock.ts';
import { createPacedClock } from './clock/paced-clock.ts';
import type { MachineDefinition } from './definition.ts';
import { fetchConfigs } from './transports/config-fetches.ts';
import { answerNetworkBoots } from './transports/network-boots.ts';
import { openProxmoxServer } from './transports/proxmox-server.ts';
import { openSockets, type SocketDoor } from './transports/sockets.ts';
import { openFactoryServer } from './transports/factory-server.ts';
import type { SimFactories } from './factory/factories.ts';
import type { FaultScript } from './faults.ts';
import type { Latencies } from './latencies.ts';
import type { ConfigValidator } from './machine/validate.ts';
import type { ProxmoxDefinition } from './proxmox/definition.ts';
import { createSimulatedProxmox } from './proxmox/proxmox.ts';
import { createSimulation, type ImageSource, type Simulation } from './simulation.ts';
import { createPowerDevices } from './power/devices.ts';
import { openPowerServer } from './transports/power-server.ts';
import type { NodeSpec } from '../spec/model.ts';

/** Whether the address belongs to this computer, which may run boot servers on several addresses. */
function isLocalAddress(host: string): boolean {
  return Object.values(networkInterfaces()).some((list = []) => list.some(({ address }) => address === host));
}

export interface RunSimulatorOptions {
  readonly machines: readonly MachineDefinition[];
  /** How many times faster than the wall clock the simulation runs. */
  readonly speed: number;
  readonly seed?: string;
  readonly worldFile?: string;
  readonly latencies?: Partial<Latencies>;
  readonly faults?: FaultScript;
  readonly validator?: ConfigValidator;
  readonly imageSource?: ImageSource;
  readonly bindRealAddresses?: boolean;
  /** If false, the machines' APIs get no sockets, and can only be called in this process. */
  readonly servesMachines?: boolean;
  /** If false, machines stay off until `simulation.power` is called. */
  readonly powerOn?: boolean;
  /** Nodes whose BMCs and plugs are simulated, each wired to the machine with the same name. */
  readonly wiring?: readonly NodeSpec[];
  /** These machines stay off. */
  readonly off?: readonly string[];
  /** Defaults to a clock that pauses while this process, or any process using the world file, is busy. */
  readonly clock?: Clock;
  /** Simulated Proxmox clusters. VMs created there become machines of the simulation. */
  readonly proxmox?: readonly ProxmoxDefinition[];
  /** Simulated Image Factories, which serve only submitted schematics. If absent, every image exists. */
  readonly factories?: SimFactories;
  readonly onProblem?: (message: string) => void;
  /** Receives the machines' console lines about network boots and config downloads. */
  readonly onConsole?: (machine: string, line: string) => void;
  /** The IPv4 address of the interface that machines use for network boot. If absent, they send no boot requests. */
  readonly netboot?: string;
}

export interface RunningSimulator {
  readonly simulation: Simulation;
  /** The socket transport that serves the machines' APIs. */
  readonly door: SocketDoor;
  close(): Promise<void>;
}

export async function runSimulator(options: RunSimulatorOptions): Promise<RunningSimulator> {
  const time = await startTime(options);
  const simulation = createSimulation({
    clock: time.clock,
    seed: options.seed ?? 'ichor',
    machines: options.machines,
    latencies: options.latencies,
    faults: options.faults,
    validator: options.validator,
    imageSource: options.imageSource,
    pull: options.factories?.pull,
  });
  const { services, close: closeServices } = await openServices(options, simulation);
  const factoryServer = options.factories === undefined ? undefined : await openFactoryServer(options.factories);
  const sockets = openSockets({
    simulation,
    speed: options.speed,
    services,
    servesMachines: options.servesMachines ?? true,
    clock: time.socket,
    factory: factoryServer?.socket,
    worldFile: options.worldFile,
    bindRealAddresses: options.bindRealAddresses,
    onProblem: options.onProblem,
  });
  const endFetches = fetchConfigs({
    simulation,
    isHostAllowed: (host) =>
      options.bindRealAddresses === true || (options.netboot !== undefined && isLocalAddress(host)) || isLoopback(host),
    onConsole: (machine, line) => options.onConsole?.(machine, line),
  });
  const endNetboot =
    options.netboot === undefined
      ? undefined
      : await answerNetworkBoots({
          simulation,
          address: options.netboot,
          onConsole: (machine, line) => options.onConsole?.(machine, line),
        });
  if (options.powerOn !== false)
    for (const name of simulation.names) if (options.off?.includes(name) !== true) simulation.power(name, 'on');
  await sockets.settled();

  return {
    simulation,
    door: sockets,
    async close() {
      endFetches();
      endNetboot?.();
      simulation.close();
      closeServices();
      factoryServer?.close();
      await sockets.close();
      time.close();
    },
  };
}

/** Starts the servers for Proxmox and for the power devices (BMCs and plugs). */
async function openServices(options: RunSimulatorOptions, simulation: Simulation) {
  const proxmoxes = (options.proxmox ?? []).map((definition) => createSimulatedProxmox(definition, simulation));
  const servers = await Promise.all(proxmoxes.map(openProxmoxServer));
  const services = servers.map(({ socket, fingerprint }, index) => {
    const { host = '', port = 0 } = proxmoxes[index]?.definition ?? {};
    return { key: socketKey(host, port), socket, fingerprint };
  });
  const { wiring = [], netboot } = options;
  const power = wiring.some((node) => node.power !== undefined)
    ? [await openPowerServer(createPowerDevices(wiring, simulation, { hasBootServer: netboot !== undefined }))]
    : [];
  const key = socketKey(SIMULATED_POWER.host, SIMULATED_POWER.port);

  return {
    services: [...services, ...power.map(({ socket }) => ({ key, socket, fingerprint: '' }))],
    close: (): void => {
      for (const one of [...proxmoxes, ...servers, ...power]) one.close();
    },
  };
}

interface SimulatedTime {
  readonly clock: Clock;
  /** The socket on which other processes follow this clock. */
  readonly socket?: SocketAddress;
  close(): void;
}

async function startTime({ clock, speed, worldFile }: RunSimulatorOptions): Promise<SimulatedTime> {
  if (clock !== undefined) return { clock, close: () => undefined };

  const paced = createPacedClock(speed);
  if (worldFile === undefined) return { clock: paced, close: () => paced.close() };

  const server = await openClockServer(paced);
  const endSharing = shareClockInProcess(server.socket, paced, speed);

  return {
    clock: paced,
    socket: server.socket,
    close() {
      endSharing();
      server.close();
      paced.close();
    },
  };
}

/** Loopback hosts are always allowed, since such requests never leave this computer. */
function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || /^127\.\d+\.\d+\.\d+$/.test(host);
}
