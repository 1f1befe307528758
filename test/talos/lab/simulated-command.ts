/** Ichor's command line in this process, on a simulation without sockets: several times faster than the built program. */
import { join } from 'node:path';
import { createFileStore } from '../../../src/store/file-store.ts';
import type { Environment } from '../../../src/app/environment/environment.ts';
import type { Clock } from '../../../src/base/system.ts';
import { runCommandLine } from '../../../src/cli/application.ts';
import { Timers } from '../../../src/sim/clock/timers.ts';
import type { SimulatedProxmox } from '../../../src/sim/proxmox/proxmox.ts';
import type { Simulation } from '../../../src/sim/simulation.ts';
import { createInProcessNetwork, type InProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { createInProcessProxmoxConnector } from '../../support/proxmox-in-process.ts';
import type { Command } from './backend.ts';
import type { Relay } from '../../../src/providers/power/relayed-transport.ts';
import { clockOfRun } from '../../support/fault-schedules.ts';
import type { Prompts } from '../../../src/cli/onboarding/prompts.ts';
import { minPauseMs } from '../../support/pacing.ts';
import { inProcessPorts } from '../../../src/app/environment/in-process-ports.ts';
import { watchProcess } from '../../support/idle-process.ts';

export interface Place {
  readonly simulation: Simulation;
  readonly folder: string;
  /** Further parts of the simulation. */
  readonly proxmox?: SimulatedProxmox | undefined;
  readonly fetchImages?: Environment['fetchImages'];
  readonly power?: Relay;
  /** The folder of the lock and the journal. */
  readonly computer?: string | undefined;
  /** Ichor takes the machines for real ones, and so resolves secret references. It still reaches only the simulation. */
  readonly looksReal?: boolean;
  /** No Kubernetes API server is reachable from this computer. */
  readonly isWithoutKubernetes?: boolean | undefined;
  /** The address at which a connection to this host arrives, as behind NAT. */
  readonly route?: (host: string) => string;
  /** Gets the method and path of each request to Kubernetes. */
  readonly onRequest?: (request: string) => void;
  /** Stands in for the person at the terminal. */
  readonly prompts?: Prompts | undefined;
  /** The output goes to a terminal of this width, on which no board is drawn. */
  readonly columns?: number | undefined;
  /** Variables besides HOME. */
  readonly env?: Readonly<Record<string, string>>;
  onLine(line: string): void;
}

/** A killed command is cut off from all machines at once, so it puts nothing back. */
export function runOnSimulation(args: readonly string[], place: Place): Command {
  const { folder, onLine } = place;
  const stop = new AbortController();
  let isKilled = false;
  const stream = {
    ...(place.columns !== undefined && { isTTY: true, columns: place.columns }),
    write(text: string): void {
      if (!isKilled) for (const line of text.replace(/\n$/, '').split('\n')) onLine(line);
    },
  };
  const { context: silent } = silentContext(folder, {
    HOME: join(folder, 'home'),
    ...(place.columns !== undefined && { TERM: 'dumb', NO_COLOR: '1' }),
    ...place.env,
  });
  const context = {
    ...silent,
    process: { ...silent.process, stdout: stream, stderr: stream },
    signal: stop.signal,
    prompts: place.prompts,
    say: (text: string) => stream.write(text),
    environment: environmentOf(place, () => isKilled),
  };

  return {
    ended: runCommandLine(args, context).then(() => (isKilled ? null : Number(context.process.exitCode ?? 0))),
    kill(signal) {
      isKilled ||= signal === 'SIGKILL';
      stop.abort();
    },
  };
}

/** A busy disk takes seconds to sync a backup, in which the clock would run past every deadline. */
const SLOWEST_WRITE_MS = 30_000;

/** Jumps to the next timer when the process has nothing else to do. Unlike the virtual clock, it also waits for files, encryption and imports. */
export function createBusyClock(): Clock & { close(): void } {
  const timers = new Timers();
  const waitUntilIdle = watchProcess(SLOWEST_WRITE_MS);

  // Commands issue their certificates by the real clock, for a day.
  let now = Date.now() + 3_600_000;
  let state: 'idle' | 'running' | 'closed' = 'idle';
  const tick = async (): Promise<void> => {
    await waitUntilIdle();
    if (state === 'closed') return;

    const next = timers.takeDue(Number.MAX_VALUE);
    if (next === undefined) state = 'idle';
    else void tick();
    now = Math.max(now, next?.at ?? now);
    next?.callback();
    timers.fireDue(now);
  };

  return {
    now: () => now,
    setTimer(ms, callback) {
      if (state === 'idle') {
        state = 'running';
        void tick();
      }
      return timers.add({ at: now + Math.max(0, ms), callback });
    },
    close: () => void (state = 'closed'),
  };
}

function environmentOf(
  {
    power,
    simulation,
    folder,
    proxmox,
    fetchImages,
    computer = 'state',
    looksReal,
    isWithoutKubernetes = false,
    onRequest,
    route = (host) => host,
  }: Place,
  isCutOff: () => boolean,
): Environment {
  const { clock } = simulation;
  const whole = createInProcessNetwork(simulation);
  const cutOff = (): Error => Object.assign(new Error('connect ENETUNREACH'), { code: 'ENETUNREACH' });
  const network: InProcessNetwork = {
    ...whole,
    connect: (host, ...call) => (isCutOff() ? cutOff() : whole.connect(route(host), ...call)),
    send(request) {
      onRequest?.(`${request.method ?? 'GET'} ${request.path}`);
      if (isCutOff() || isWithoutKubernetes) return Promise.reject(cutOff());
      return whole.send({ ...request, host: route(request.host) });
    },
  };

  return {
    clock: clockOfRun(clock),
    minPauseMs,
    dialer: { dial: () => undefined },
    fetchImages,
    store: createFileStore(join(folder, computer)),
    stateFolder: join(folder, computer),
    imageFolder: join(folder, 'images'),
    ...(looksReal !== true && { simulated: join(folder, 'world.json') }),
    ports: {
      power: async (call) => (isCutOff() ? undefined : power?.(call)),
      ...inProcessPorts(simulation, network),
      ...(proxmox && { proxmox: createInProcessProxmoxConnector(clock, proxmox) }),
    },
  };
}
