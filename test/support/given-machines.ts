/** Simulated blank machines, as a contributor hands them to `npm run test:talos -- --file`. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { systemRandom } from '../../src/base/system.ts';
import { surveyMachine } from '../../src/observe/discovery/survey.ts';
import { generateBundle, parseBundle, renderBundle } from '../../src/secrets/bundle.ts';
import type { MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { machinesFor } from '../../src/sim/from-cluster.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { machineAt } from '../../src/sim/transports/reach.ts';
import { createInProcessConnector } from '../../src/talos-api/in-process.ts';
import { parseManualStep, renderManualStep } from '../talos/given/manual-steps.ts';
import { runOnGiven, type Request } from '../talos/given/sequence.ts';
import type { Surroundings } from '../talos/given/test-cluster.ts';
import { readTestFile } from '../talos/given/test-file.ts';
import type { Backend } from '../talos/lab/backend.ts';
import { doByHand } from '../talos/lab/run.ts';
import { witnessOf } from '../talos/lab/simulated-backend.ts';
import { createBusyClock, runOnSimulation, type Place } from '../talos/lab/simulated-command.ts';
import { loadSound } from './cluster-file.ts';

type Site = Pick<Place, 'folder' | 'simulation' | 'fetchImages'> & Partial<Pick<Backend, 'machines'>>;

export interface Given extends Site {
  readonly outside: Surroundings;
  readonly said: string[];
  run(
    request?: Partial<Request> & { readonly keepsStack?: boolean },
    replaced?: Partial<Surroundings>,
  ): Promise<number>;
  /** A file of the run's folder. */
  read(name: string): string;
}

/** The machines fit the file, unless `change` makes them differ. */
export async function blankMachines(
  file: object,
  change: (machine: MachineDefinition) => MachineDefinition = (machine) => machine,
): Promise<Given> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-given-'));
  const clock = createBusyClock();
  writeFileSync(join(folder, 'cluster.yaml'), stringify(file));
  const machines = machinesFor(await loadSound(stringify(file))).map((machine) => change(machine));
  const { pull, fetch } = createSimFactories(clock);
  const simulation = createSimulation({ clock, seed: 'given', machines, pull, latencies: { bootTimeout: Infinity } });
  onTestFinished(() => {
    simulation.close();
    clock.close();
    rmSync(folder, { recursive: true });
  });
  for (const name of simulation.names) simulation.power(name, 'on');
  await new Promise<void>((resolve) => clock.setTimer(300_000, resolve));

  return handOver({ folder, simulation, fetchImages: fetch });
}

/** `name` is the run's folder, beside the user's cluster.yaml. */
export async function handOver(site: Site, name = 'run'): Promise<Given> {
  const { simulation, machines } = site;
  const { clock } = simulation;
  const folder = join(site.folder, name);
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
  const testFile = (keepsStack = false) => readTestFile(join(site.folder, 'cluster.yaml'), undefined, { keepsStack });

  // An RSA key would take longer than most of these tests.
  const bundle = await generateBundle({
    talos: 'v1.13.9',
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  mkdirSync(folder);
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle), { mode: 0o600 });
  const connector = createInProcessConnector({ clock, network: createInProcessNetwork(simulation) });
  const said: string[] = [];
  const outside: Surroundings = {
    folder,
    signal: new AbortController().signal,
    about: 'Simulated',
    secrets: [],
    ichor: (args, onLine) => runOnSimulation(args, { simulation, folder, onLine, fetchImages: site.fetchImages }),
    async doByHand(node, task) {
      const step = parseManualStep(renderManualStep(node, task));
      if (step === undefined || machines === undefined) throw new Error(`nobody can restart ${node}`);
      await doByHand(machines, step.node, step);
    },
    witness: async (addressOf) =>
      witnessOf(simulation, parseBundle(read('secrets.yaml')), (await testFile()).cluster.endpoint.host, addressOf),
    survey(host) {
      const session = connector.maintenance({ node: host, host, port: 50_000 });
      return surveyMachine(session, host, {}).finally(() => session.close());
    },
    isInUse: async (address) => machineAt(simulation, address) !== undefined,
    now: () => clock.now(),
    wait: (ms) => new Promise((resolve) => clock.setTimer(ms, resolve)),
    say: (line) => void said.push(line),
  };
  const run: Given['run'] = async (request, replaced) =>
    runOnGiven(
      await testFile(request?.keepsStack),
      { confirm: [], at: {}, upgrades: {}, only: [], ...request },
      { ...outside, ...replaced },
    );

  return { ...site, outside, said, read, run };
}
