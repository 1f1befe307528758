/** Several running clusters in this process, each a simulation of its own in the subnet 10.(20+N).0.0/24, on a clock that moves only when it is asked to. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from '@stricli/core';
import { bringUpSimulated, specOf } from '../../bench/simulated-cluster.ts';
import type { Environment } from '../../src/app/environment/environment.ts';
import type { Clock } from '../../src/base/system.ts';
import { applicationFor } from '../../src/cli/application.ts';
import { renderBundle } from '../../src/secrets/bundle.ts';
import { watchProcess } from './idle-process.ts';
import { Timers } from '../../src/sim/clock/timers.ts';
import { createSimulation, type Simulation } from '../../src/sim/simulation.ts';
import { createInProcessNetwork, type InProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { apiServerAt, machineAt, TALOS_PORT } from '../../src/sim/transports/reach.ts';
import { createFileStore } from '../../src/store/file-store.ts';
import { silentContext } from './cli-in-process.ts';
import { createInProcessKubernetesConnector } from '../../src/kubernetes/in-process.ts';
import { createInProcessConnector } from '../../src/talos-api/in-process.ts';
import { onceFor } from '../../src/base/once.ts';
import { minPauseMs } from './pacing.ts';
import type { ImageContent } from '../../src/sim/machine/turn.ts';

export type SimulatedFleet = Awaited<ReturnType<typeof simulatedFleet>>;

export interface CommandOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Each has its own journal, locks and records. */
  readonly computer?: string;
  readonly onLine?: (line: string) => void;
  readonly around?: (environment: Environment) => Environment;
}

const broughtUp = new Map<string, ReturnType<typeof bringUpSimulated>>();

/** By name, the number of nodes: `node-0` and up, the first three of them control planes. The files are `clusters/NAME.yaml`. */
export async function simulatedFleet(
  sizes: Readonly<Record<string, number>>,
  { change = (text: string) => text } = {},
) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-fleet-'));
  const write = (name: string, content: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content, { mode: 0o600 });
  };
  const texts: Record<string, string> = {};
  const states = [];

  for (const [index, [name, size]] of Object.entries(sizes).entries()) {
    const text = change(specOf(size))
      .replaceAll('10.20.', `10.${20 + index}.`)
      .replace('name: bench', `name: ${name}`)
      .replace('secrets.yaml', `${name}.secrets.yaml`);
    const { bundle, state } = await onceFor(broughtUp, text, () => bringUpSimulated(text));
    write(`clusters/${name}.yaml`, (texts[name] = text));
    write(`clusters/${name}.secrets.yaml`, renderBundle(bundle));
    states.push(structuredClone(state));
  }

  const clock = createSteppedClock();
  const images = new Map<string, ImageContent>();
  const imageSource = async (reference: string) => images.get(reference);
  const simulations = states.map((state) =>
    createSimulation({ clock, seed: state.seed, machines: [], state, imageSource }),
  );
  const ports = portsOf(clock, simulations);
  const environment = (computer: string): Environment => {
    const stateFolder = join(folder, 'state', computer);
    const places = { store: createFileStore(stateFolder), stateFolder, imageFolder: join(folder, 'images') };
    const simulated = { clock, ports, dialer: { dial: () => undefined }, simulated: join(folder, 'world.json') };
    return { ...places, ...simulated, minPauseMs, fetchImages: undefined };
  };

  return {
    folder,
    environment,
    clock,
    texts,
    /** What installers hold, by reference. Any other is a plain Talos. */
    images,
    write,
    simulation: (name: string): Simulation => simulations[Object.keys(sizes).indexOf(name)] as Simulation,
    /** It makes progress only while the clock is asked to move. */
    start(words: string, { env, computer = 'here', onLine = () => {}, around = (same) => same }: CommandOptions = {}) {
      const stop = new AbortController();
      const args = words.split(' ');
      const stream = { write: (text: string) => text.trimEnd().split('\n').forEach(onLine) };
      const { context: silent } = silentContext(folder, {
        HOME: join(folder, 'home'),
        ICHOR_UI_TOKEN: 'of-a-simulated-fleet',
        ...env,
      });
      const context = {
        ...silent,
        process: { ...silent.process, stdout: stream, stderr: stream },
        words: args,
        signal: stop.signal,
        say: stream.write,
        environment: around(environment(computer)),
      };
      let exit: number | undefined;
      const ended = applicationFor(args, context)
        .then((application) => run(application, args, context))
        .then(() => (exit = Number(context.process.exitCode ?? 0)));

      return {
        exit: () => exit,
        ended: () => clock.until(() => exit !== undefined).then(() => ended),
        stop() {
          stop.abort();
          return this.ended();
        },
      };
    },
    close(): void {
      for (const simulation of simulations) simulation.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Commands issue their certificates by the real clock, for a day. */
const LIFE_MS = 20 * 3_600_000;
/** The clock waits this long for a file or an import, and then goes on. */
const MAX_WAIT_MS = 2_000;

function createSteppedClock() {
  const timers = new Timers();
  const waitUntilIdle = watchProcess(MAX_WAIT_MS);
  const start = Date.now() + 3_600_000;
  let now = start;

  /** Jumps to the next timer whenever the process has nothing else to do. */
  const until = async (isReached: () => boolean): Promise<void> => {
    for (await waitUntilIdle(); !isReached(); await waitUntilIdle()) {
      if (now - start > LIFE_MS) throw new Error(`waited in vain for ${isReached.toString()}`);
      const next = timers.takeDue(Number.POSITIVE_INFINITY);
      now = Math.max(now, next?.at ?? now);
      next?.callback();
      timers.fireDue(now);
    }
  };
  const setTimer = (ms: number, callback: () => void) => timers.add({ at: now + Math.max(0, ms), callback });

  return {
    now: () => now,
    setTimer,
    until,
    pendingTimers: () => timers.size,
    pass(ms: number): Promise<void> {
      let isOver = false;
      setTimer(ms, () => (isOver = true));
      return until(() => isOver);
    },
  };
}

function portsOf(clock: Clock, simulations: readonly Simulation[]): NonNullable<Environment['ports']> {
  const networks = simulations.map(createInProcessNetwork);
  const indexOf = (host: string): number => Math.min(Math.max(Number(host.split('.')[1]) - 20, 0), networks.length - 1);
  const at = (host: string) => networks[indexOf(host)] as InProcessNetwork;
  const send: InProcessNetwork['send'] = (request) => at(request.host).send(request);
  const network: InProcessNetwork = {
    connect: (host, port, caller) => at(host).connect(host, port, caller),
    fingerprint: (host, port) => at(host).fingerprint(host, port),
    send,
    get: send,
  };

  return {
    // Each session of the program has a connector of its own, and so its own memory of answers.
    get talos() {
      return createInProcessConnector({ clock, network });
    },
    kubernetes: createInProcessKubernetesConnector(clock, network),
    probe: {
      async look(host, port) {
        const simulation = simulations[indexOf(host)] as Simulation;
        const view = machineAt(simulation, host);
        if (view === undefined) return 'filtered';
        const isOpen =
          port === TALOS_PORT ? view.run.api.kind !== 'down' : apiServerAt(simulation, host, port) !== undefined;
        return isOpen ? 'open' : 'refused';
      },
    },
  };
}
