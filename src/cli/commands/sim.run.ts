import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { simulatedSnapshotsFile } from '../../app/backups/simulated-volume-backups.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { BEHAVIOURS } from '../../sim/behaviours.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { runControl } from '../../sim/control.ts';
import type { MachineDefinition } from '../../sim/definition.ts';
import { parseFaultScript } from '../../sim/fault-script.ts';
import type { FaultScript } from '../../sim/faults.ts';
import { withInitialDiskContents } from '../../sim/holdings.ts';
import { DEFAULT_LATENCIES, parseLatencies, type Latencies } from '../../sim/latencies.ts';
import type { ImageContent } from '../../sim/machine/turn.ts';
import type { ProxmoxDefinition } from '../../sim/proxmox/definition.ts';
import { createSimFactories, type SimFactories } from '../../sim/factory/factories.ts';
import { simulatedInfrastructure, type SimulatedInfrastructure } from '../../sim/proxmox/from-cluster.ts';
import { runSimulator } from '../../sim/run.ts';
import type { MachineSummary, Simulation } from '../../sim/simulation.ts';
import type { Cluster } from '../../spec/model.ts';
import { readTextFile } from '../../base/text-file.ts';
import { wallClock } from '../../base/system.ts';
import type { IchorContext } from '../context.ts';
import { namedFile, requireClusterAndWarn } from '../cluster-file.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { chooseInterface } from '../../app/netboot/interface.ts';
import { sampleFeatures } from '../../app/project/features.ts';
import { imageContents, registerPinnedSchematics } from '../cluster/image-contents.ts';
import { bootImage } from '../../app/runs/proxmox.ts';
import { imageOf } from '../../images/node-image.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { print, printJson, say, printJsonLine, printJsonLines } from '../output.ts';
import { requireNetworkNamespace, simulatedState } from '../world.ts';
import { renderTable } from '../terminal/table.ts';
import type { SimFlags } from './sim.ts';
import { shellWord } from '../../base/shell-word.ts';
import { loadFile } from '../../app/project/cluster-file.ts';
import type { MissingDevice } from '../../sim/from-cluster.ts';
import { missingDevicesText } from '../cluster/missing-devices.ts';
import { counted } from '../../base/plural.ts';

export async function runSim(this: IchorContext, flags: SimFlags, argument?: string): Promise<void> {
  if (flags.explain) return explain(this, flags);

  const file = namedFile(flags, argument) ?? defaultFile(this.cwd);
  const cluster = await requireClusterAndWarn(this, file);
  const worldFile = resolve(this.cwd, flags.world);
  const faults =
    flags.faults === undefined ? undefined : await readFaults(resolve(this.cwd, flags.faults), flags.faults);
  const latencies =
    flags.latencies === undefined
      ? undefined
      : await readLatencies(resolve(this.cwd, flags.latencies), flags.latencies);
  const factories = createSimFactories(wallClock);
  registerPinnedSchematics(cluster, factories);
  const commandLine = flags.kernelArgs?.split(/\s+/).filter((argument) => argument !== '');
  const { machines: made, proxmox } = infrastructureOf(this, cluster, flags, factories);
  const netboot = flags.netboot ? simulatedNetwork(cluster) : undefined;
  const machines = made.map((machine) => ({
    ...machine,
    ...(commandLine !== undefined && { commandLine }),
    ...(netboot !== undefined && { bootOrder: ['network', 'disk'] as const }),
  }));
  const { holds } = flags;
  const simulator = await runSimulator({
    machines: holds === undefined ? machines : await withExistingDiskData(this, { cluster, machines, holds }),
    proxmox,
    wiring: cluster.nodes,
    speed: flags.speed,
    seed: flags.seed,
    worldFile,
    factories,
    imageSource: (reference) => loadImageContent(this, file, { reference, factories }),
    bindRealAddresses: flags.realAddresses,
    netboot,
    faults,
    latencies,
    onProblem: (message) => say(this, `simulator: ${message}`),
    onConsole: (machine, line) =>
      flags.output === 'json'
        ? printJsonLine(this, { console: { machine, line } })
        : say(this, `console of ${machine}: ${line}`),
  });

  try {
    // Remove any state that a killed simulation left behind.
    await rm(simulatedState(worldFile), { recursive: true, force: true });
    publishSnapshots(simulator.simulation, simulatedSnapshotsFile(worldFile));
    announce(this, flags, { file, machines: simulator.simulation.inspect(), proxmox });
    if (flags.control) listen(this, simulator.simulation);
    if (!this.signal.aborted) await once(this.signal, 'abort');
  } finally {
    await simulator.close();
    await rm(worldFile, { force: true });
    await rm(simulatedState(worldFile), { recursive: true, force: true });
  }
}

/** The simulated store has no socket, so commands read the list of its snapshots from a file. */
function publishSnapshots(simulation: Simulation, file: string): void {
  let published: unknown;

  simulation.onChange(() => {
    const { volumeSnapshots } = simulation.world();
    if (volumeSnapshots === published) return;

    published = volumeSnapshots;
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.new`, JSON.stringify(volumeSnapshots));
    renameSync(`${file}.new`, file);
  });
}

function infrastructureOf(
  context: IchorContext,
  cluster: Cluster,
  flags: SimFlags,
  factories: SimFactories,
): SimulatedInfrastructure {
  const missing: MissingDevice[] = [];
  const infrastructure = simulatedInfrastructure(cluster, {
    seed: flags.seed,
    imageOf: (node) => imageOf(cluster, node),
    onMissing: (device) => missing.push(device),
    isoOf: (node) => bootImage(cluster, node).iso,
    hasImage: factories.hasImage,
    pull: factories.pull,
  });
  if (missing.length > 0)
    say(context, `notice: ${missingDevicesText(missing)}. Commands will miss it here, even if your machines have it.`);

  return infrastructure;
}

function explain(context: IchorContext, { output }: SimFlags): void {
  if (output === 'json') return printJson(context, { behaviours: BEHAVIOURS });
  return print(
    context,
    BEHAVIOURS.map(({ name, what, mark, source }) => `${name} [${mark}]\n  ${what}\n  ${source}`).join('\n'),
  );
}

function simulatedNetwork(cluster: Cluster): string {
  requireNetworkNamespace(
    'Run `ichor sim --netboot` and `ichor serve netboot` in one network namespace: `ip netns exec NAME ichor …`.',
  );
  return chooseInterface(cluster, undefined).address;
}

interface SimulationSummary {
  readonly file: string;
  readonly machines: readonly MachineSummary[];
  readonly proxmox: readonly ProxmoxDefinition[];
}

/** Lists the machines, and how to connect to them. */
function announce(context: IchorContext, flags: SimFlags, { file, machines, proxmox }: SimulationSummary): void {
  if (flags.output === 'json') printJsonLine(context, { world: resolve(context.cwd, flags.world), machines });
  else
    print(
      context,
      renderTable(
        ['MACHINE', 'STAGE', 'ADDRESS'],
        machines.map((machine) => [machine.name, machine.stage, machine.addresses.join(' ')]),
      ),
    );

  const servers = proxmox.map(({ host, port }) => `${host}:${port}`).join(', ');
  const others = servers === '' ? '' : `, and Proxmox VE at ${servers}, on which the other machines will be created`;
  say(
    context,
    `SIMULATED: ${counted(machines.length, 'machine')}${others}, time ×${flags.speed}. In another terminal: ICHOR_WORLD=${shellWord(flags.world)} ichor apply --file ${shellWord(file)}. Ctrl-C stops them.`,
  );
}

/** Rereads the cluster file each time, since the user may add images while the simulation runs. */
async function loadImageContent(
  context: IchorContext,
  file: string,
  { reference, factories }: { readonly reference: string; readonly factories: SimFactories },
): Promise<ImageContent | undefined> {
  const { cluster } = await loadFile(context, file);
  if (cluster === undefined) return undefined;
  registerPinnedSchematics(cluster, factories);
  return imageContents(cluster).get(reference);
}

interface DiskDataOptions {
  readonly cluster: Cluster;
  readonly machines: readonly MachineDefinition[];
  readonly holds: readonly string[];
}

/** Puts the `--holds` data on the disks. A `talos` disk gets this file's config with throwaway keys, so it looks like another cluster's. */
async function withExistingDiskData(
  context: IchorContext,
  { cluster, machines, holds }: DiskDataOptions,
): Promise<readonly MachineDefinition[]> {
  if (!holds.some((holding) => holding.endsWith('=talos')))
    return withInitialDiskContents(machines, holds, () => undefined);

  const { talos } = cluster;
  const bundle = await generateBundle({
    talos,
    now: wallClock.date(),
    random: context.random,
    serviceAccountKey: 'ecdsa-p256',
  });
  const configs = renderAll(cluster, { bundle, features: sampleFeatures(context, cluster).features });

  return withInitialDiskContents(machines, holds, (machine) => configs.get(machine)?.config);
}

/** Handles control commands from stdin, and reports each call that a fault affects. The simulation continues after EOF. */
function listen(context: IchorContext, simulation: Simulation): void {
  const emit = (value: object): void => printJsonLines(context, [value]);
  simulation.faults.onHit((hit) => emit({ v: 1, hit }));
  const lines = createInterface({ input: process.stdin });

  // Replies carry no request id, so commands run one at a time to keep the replies in order.
  let answered = Promise.resolve();
  lines.on('line', (line) => {
    if (line.trim() !== '') answered = answered.then(() => runControl(simulation, line, context.signal)).then(emit);
  });
  context.signal.addEventListener('abort', () => lines.close(), { once: true });
}

async function readFaults(path: string, file: string): Promise<FaultScript> {
  try {
    return parseFaultScript(JSON.parse(readTextFile(path, file)));
  } catch (reason) {
    throw new IchorError('invalid-input', `${file} is not a fault script: ${messageOf(reason)}`, {
      hint: '`ichor sim --explain` and docs/reference/behaviour/simulator.md say what can be scripted.',
      cause: reason,
    });
  }
}

async function readLatencies(path: string, file: string): Promise<Partial<Latencies>> {
  try {
    return parseLatencies(JSON.parse(readTextFile(path, file)));
  } catch (reason) {
    throw new IchorError('invalid-input', `${file} is not a valid latencies file: ${messageOf(reason)}`, {
      hint: `The file must be a JSON object of milliseconds; the keys are ${Object.keys(DEFAULT_LATENCIES).join(', ')}.`,
      cause: reason,
    });
  }
}
