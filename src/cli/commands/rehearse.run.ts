import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { throwawayBundle } from '../../app/credentials/secrets.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { createStepPreparation } from '../../app/runs/image-factory.ts';
import { bootImage } from '../../app/runs/proxmox.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { shellWord } from '../../base/shell-word.ts';
import { monotonic, sleep, wallClock, type Clock } from '../../base/system.ts';
import type { Condition } from '../../health/condition.ts';
import { imageOf } from '../../images/node-image.ts';
import type { RunRequest } from '../../lifecycle/core/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { withEffectiveNetwork, configOf } from '../../render/configured.ts';
import { createSimFactories, type SimFactories } from '../../sim/factory/factories.ts';
import { simulatedInfrastructure, type SimulatedInfrastructure } from '../../sim/proxmox/from-cluster.ts';
import { runSimulator } from '../../sim/run.ts';
import { awaitBoot } from '../../sim/settle.ts';
import { type Cluster, type NodeSpec, controlPlanes, hasIdentity } from '../../spec/model.ts';
import { canPowerOnUnattended } from '../../spec/power.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { withDeferredWarnings, namedFile, exitOnErrors, requireClusterAndWarn } from '../cluster-file.ts';
import { imageContents, registerPinnedSchematics } from '../cluster/image-contents.ts';
import { createPlanPrinter } from '../cluster/show-plan.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { columnsOf, stdoutColours, printProse, say, stderrColours, printJsonLine } from '../output.ts';
import { createRunView, type RunView } from '../terminal/run-view.ts';
import { renderStatus } from '../terminal/status.ts';
import { simulatedEnvironment } from '../world.ts';
import type { RehearseFlags } from './rehearse.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { gatesOf } from '../../spec/node-features.ts';
import { IchorError } from '../../base/errors.ts';
import type { MissingDevice } from '../../sim/from-cluster.ts';
import { missingDevicesText } from '../cluster/missing-devices.ts';
import { nodesReady } from '../../health/conditions/nodes-ready.ts';
import { coreDns } from '../../health/conditions/coredns.ts';
import { installOwnDns } from '../../sim/cluster/own-dns.ts';
import type { Simulation } from '../../sim/simulation.ts';
import { seededUuid } from '../../sim/seeded.ts';
import { counted } from '../../base/plural.ts';
import { unsimulatedStorage, withSimulatedInstallDisks } from './rehearse-disks.ts';
import { inProcessPorts } from '../../app/environment/in-process-ports.ts';
import { repeatSyncFindings, withUncheckedSync } from './rehearse-sync.ts';
import type { Finding } from '../../spec/finding.ts';
import { conditionLabel } from '../../health/condition-labels.ts';

export async function runRehearse(this: IchorContext, flags: RehearseFlags, argument?: string): Promise<void> {
  const context = withDeferredWarnings(this, flags, { appliesFile: true });
  const written = await requireClusterAndWarn(context, namedFile(flags, argument) ?? defaultFile(context.cwd));
  const cluster = withSimulatedInstallDisks(context, withSimulatedIdentities(context, written));
  const contents = imageContents(cluster);
  const factories = createSimFactories(wallClock);
  registerPinnedSchematics(cluster, factories);
  const infrastructure = requireInfrastructure(cluster, flags, factories);
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-rehearse-'));
  const worldFile = join(folder.path, 'world.json');
  printSimulationNotice(context, cluster, flags);
  const simulator = await runSimulator({
    ...infrastructure,
    factories,
    wiring: cluster.nodes,
    off: startedByIchor(cluster),
    speed: flags.speed,
    seed: flags.seed,
    worldFile,
    servesMachines: needsTls(cluster, flags),
    imageSource: async (reference) => contents.get(reference),
    onProblem: (message) => say(context, `simulator: ${message}`),
  });

  try {
    const { clock } = simulator.simulation;
    // A rehearsal never uses the real secrets.
    const bundle = await throwawayBundle(context, cluster.talos);
    const stage = { cluster, worldFile, clock, bundle, simulation: simulator.simulation };
    const run = async (): Promise<number> => {
      // Wait for the machines to boot, or the first plan would warn about each one.
      const off = new Set(startedByIchor(cluster));
      await awaitBoot(
        simulator.simulation,
        simulator.simulation.names.filter((name) => !off.has(name)),
        context.signal,
      ).catch((reason: unknown) => {
        // The run itself reports a Ctrl-C.
        if (!context.signal.aborted) throw reason;
      });
      const exit = await bringUp(context, flags, stage);
      reportNotRehearsed(context, cluster);

      return exit;
    };
    const exit =
      flags.ui === true
        ? await (await import('./rehearse-view.ts')).runWithWebView(context, { ...stage, speed: flags.speed }, run)
        : await run();
    if (exit !== 0) throw new Exit(exit);
  } finally {
    await simulator.close();
  }
}

/** The web view reads the machines through the world file, and a load balancer is checked by the certificates that it serves. */
function needsTls({ endpoint }: Cluster, { ui }: RehearseFlags): boolean {
  return ui === true || endpoint.outside !== undefined;
}

/** A DNS name suffices to run a node, but not to install one. A rehearsal always installs, and knows which machine is meant. */
function withSimulatedIdentities(context: IchorContext, cluster: Cluster): Cluster {
  const named = cluster.nodes.filter(
    (node) => node.address.kind === 'dhcp' && node.dnsName !== undefined && !hasIdentity(node),
  );
  if (named.length === 0) return cluster;

  say(
    context,
    `A sample UUID identifies ${named.map(({ name }) => name).join(', ')}. Ichor reaches a running node by its DNS name alone, but installs only a machine that it can identify.`,
  );
  const nodes = cluster.nodes.map((node) =>
    named.includes(node)
      ? { ...node, identity: { ...node.identity, uuid: seededUuid(cluster.name, node.name) } }
      : node,
  );

  return { ...cluster, nodes };
}

/** Stops if a machine would lack a device. The run would report that as a mistake in the file. */
function requireInfrastructure(
  cluster: Cluster,
  { seed }: RehearseFlags,
  { hasImage }: SimFactories,
): SimulatedInfrastructure {
  const missing: MissingDevice[] = [];
  const infrastructure = simulatedInfrastructure(cluster, {
    seed,
    imageOf: (node) => imageOf(cluster, node),
    isoOf: (node) => bootImage(cluster, node).iso,
    hasImage,
    onMissing: (device) => missing.push(device),
  });
  if (missing.length === 0) return infrastructure;

  throw new IchorError('refused', `nothing was rehearsed: ${missingDevicesText(missing)}`, {
    hint: 'Your machines may have such a device. `ichor plan` reads them, and changes nothing.',
  });
}

interface RehearsalSetup {
  readonly cluster: Cluster;
  readonly worldFile: string;
  readonly clock: Clock;
  readonly bundle: SecretsBundle;
  readonly simulation: Simulation;
}

/** Timeout for pods to start after the CNI is installed. */
const CNI_TIMEOUT_MS = 5 * 60_000;

async function bringUp(context: IchorContext, flags: RehearseFlags, stage: RehearsalSetup): Promise<number> {
  const { cluster, worldFile, clock, bundle } = stage;
  const sockets = simulatedEnvironment(worldFile, clock);
  const environment = needsTls(cluster, flags) ? sockets : { ...sockets, ports: inProcessPorts(stage.simulation) };
  const { fetchImages } = environment;
  const view = createRunView(context, clock, flags);
  const lifecycle = await openLifecycle(context, {
    cluster,
    bundle,
    isThrowaway: true,
    // Config that a feature holds back needs a reboot, which harms no simulated machine.
    confirmed: cluster.nodes.filter((node) => gatesOf(cluster, node).length > 0).map(({ name }) => `reboot:${name}`),
    environment,
    command: 'ichor rehearse',
    configs: 'checked',
    onFindings: (findings) => exitOnErrors(context, cluster, findings),
    sink: view.sink,
  });

  try {
    const prepare = createStepPreparation({ ...context, say: view.say }, cluster, {
      fetch: fetchImages,
      isSimulated: true,
      isRehearsal: true,
    });
    const ofPlans: Finding[] = [];
    const result = await lifecycle.apply(
      { command: 'ichor rehearse', prepare, onPlan: showPlans(context, flags, { cluster, view, ofPlans }) },
      context.signal,
    );
    view.close();
    const colours = stderrColours(context);

    if (flags.output === 'text') {
      say(
        context,
        `${result.exit === 0 ? colours.green('done') : colours.red('not done')}: ${result.message}${result.hint === undefined ? '' : `\n  hint: ${result.hint}`}\n`,
      );
    }

    if (result.exit === 130) return result.exit;

    if (result.exit === 0) await installOwnersParts(context, lifecycle, stage);
    const conditions = await printStatus(context, flags, cluster, lifecycle);
    if (result.exit === 0) repeatSyncFindings(context, ofPlans);
    const { exit, message } = outcomeOf(result.exit, conditions);
    if (message !== undefined) say(context, message);

    return exit;
  } finally {
    view.close();
    await lifecycle.close();
  }
}

async function printStatus(
  context: IchorContext,
  flags: RehearseFlags,
  cluster: Cluster,
  lifecycle: Lifecycle,
): Promise<readonly Condition[]> {
  const { observation, causes, results, conditions: reported } = await lifecycle.status(context.signal);
  const conditions = withUncheckedSync(reported);
  const screen = { colours: stdoutColours(context), columns: columnsOf(context.process.stdout) };

  // Print a single JSON line, like the preceding events.
  if (flags.output === 'json') printJsonLine(context, { kind: 'status', observation, conditions });
  else printProse(context, renderStatus({ causes, results, cluster, observation, conditions, ...screen }));

  return conditions;
}

/** Adds the findings that it prints to `ofPlans`. */
function showPlans(
  context: IchorContext,
  flags: RehearseFlags,
  { cluster, view, ofPlans }: { readonly cluster: Cluster; readonly view: RunView; readonly ofPlans: Finding[] },
): NonNullable<RunRequest['onPlan']> {
  const show = createPlanPrinter(context, flags);
  return (plan, note, observation) => {
    if (flags.output !== 'text') return;
    ofPlans.push(...plan.findings);
    const release = view.hold();
    show({ cluster, plan, note, observation });
    release();
  };
}

export interface Outcome {
  readonly exit: number;
  /** Lists the health checks that failed after an otherwise successful run. */
  readonly message?: string;
}

/** Fails the rehearsal if the run succeeded but a health check failed. */
export function outcomeOf(exit: number, conditions: readonly Condition[]): Outcome {
  const failed = conditions.filter(({ state }) => state === 'failed');
  if (exit !== 0 || failed.length === 0) return { exit };
  return { exit: 3, message: `these checks failed: ${failed.map(conditionLabel).join('; ')} (the lines with ✗)` };
}

/** What the file leaves to the user or GitOps, as far as the cluster waits for it. */
export function missingParts(cluster: Cluster, conditions: readonly Condition[]): readonly ('CNI' | 'DNS server')[] {
  const waits = (check: string): boolean => conditions.some(({ name, state }) => name === check && state === 'waiting');
  const hasCoreDns = controlPlanes(cluster).some((node) => configOf(cluster, node)?.kubernetes.coreDns);
  return [
    ...(waits(nodesReady.name) ? (['CNI'] as const) : []),
    ...(waits(coreDns.name) && !hasCoreDns ? (['DNS server'] as const) : []),
  ];
}

/** Installs stand-ins for the missing parts, says so, and waits until they run. */
async function installOwnersParts(
  context: IchorContext,
  lifecycle: Lifecycle,
  { cluster, clock, simulation }: RehearsalSetup,
): Promise<void> {
  const parts = missingParts(cluster, (await lifecycle.status(context.signal)).conditions);
  const [plane] = controlPlanes(cluster);
  if (parts.length === 0 || plane === undefined) return;

  say(
    context,
    `The cluster file has no ${parts.join(' and no ')}, so the rehearsal now installs a ${parts.join(' and a ')} on the simulated machines, as you or GitOps would.\n`,
  );
  if (parts.includes('CNI')) simulation.installCni();
  if (parts.includes('DNS server')) simulation.act(plane.name, installOwnDns);
  const deadline = monotonic(clock) + CNI_TIMEOUT_MS;

  while (monotonic(clock) < deadline) {
    await sleep(clock, 10_000, context.signal);
    const { conditions } = await lifecycle.status(context.signal);
    const isStarting = conditions.some(({ stage, state }) => stage !== 'parts' && state === 'failed');
    if (!isStarting && missingParts(cluster, conditions).length === 0) return;
  }
}

function printSimulationNotice(context: IchorContext, cluster: Cluster, flags: RehearseFlags): void {
  const names = cluster.nodes.map((node) => node.name);
  const shown = names.length > 8 ? `${names.slice(0, 8).join(', ')} and ${names.length - 8} more` : names.join(', ');
  say(
    context,
    `SIMULATED: ${counted(names.length, 'machine')} (${shown}), time ×${flags.speed}${createdVmsText(cluster)}${poweredText(cluster)}. The Image Factory is simulated too, so no schematic is uploaded. Nothing on your network is touched. The run uses throwaway secrets.\n`,
  );
}

/** Describes how many VMs will be created. */
function createdVmsText({ nodes }: Cluster): string {
  const made = nodes.filter(({ proxmox }) => proxmox?.api !== undefined).length;
  if (made === 0) return '';
  return `; ${made === nodes.length ? 'all' : made} of them are virtual, and are created on a simulated Proxmox VE first`;
}

/** The machines that Ichor can power on. They start powered off, like new hardware. */
function startedByIchor({ nodes }: Cluster): readonly string[] {
  const starts = ({ power, identity, proxmox }: NodeSpec): boolean => {
    if (power === undefined || proxmox?.api !== undefined) return false;
    const { wol, shelly, tasmota, ...others } = power;
    // Simulated outlets start switched on, so only a plug with a power meter can detect that its machine is off.
    const byPlug = [shelly, tasmota].some((plug) => plug?.acRestore === true && plug.minWatts !== undefined);
    return byPlug || (wol !== undefined && identity.macs.length > 0) || canPowerOnUnattended(others);
  };
  return nodes.filter(starts).map(({ name }) => name);
}

function poweredText(cluster: Cluster): string {
  const { length } = startedByIchor(cluster);
  return length === 0 ? '' : `; ${length} of them are off at first, with simulated power control`;
}

function reportNotRehearsed(context: IchorContext, cluster: Cluster): void {
  const left = [
    'firmware and boot media',
    'image downloads',
    'your disks, network cards and drivers (the simulated hardware is derived from the cluster file, so your selectors and sizes are not verified)',
    ...unsimulatedStorage(cluster),
  ];

  if ([...imageContents(cluster).keys()].some(isCustomInstaller))
    left.push(
      'your own installer (assumed to have the extensions, kernel arguments and files that the cluster file needs)',
    );

  if (createdVmsText(cluster) !== '') left.push('storages, bridges, permissions and locks of your Proxmox VE');
  if (cluster.nodes.some(({ power }) => power !== undefined)) left.push('your BMCs, plugs and power commands');
  if (withEffectiveNetwork(cluster).network.cni.kind !== 'flannel') left.push('the CNI itself');

  if (cluster.features.length > 0)
    left.push(
      `the behaviour of ${cluster.features.map((feature) => feature.name).join(', ')} (services and in-cluster components)`,
    );

  if (cluster.bootstrap !== undefined) left.push('the charts of `bootstrap` (`ichor plan` renders them)');
  if (cluster.gitops !== undefined) left.push('the sync from your Git repository');
  say(
    context,
    `\nThat was SIMULATED: your machines and your network were not touched. Not rehearsed: ${left.join(', ')}.`,
  );
  say(context, nextCommandsText(cluster.file));
}

/** An example's addresses are not the user's, so no command that would connect to them is proposed. */
export function nextCommandsText(filePath: string): string {
  const file = shellWord(filePath);
  const real = /(^|\/)examples\/[^/]+\/cluster\.yaml$/.test(filePath)
    ? 'ichor init --discover  # finds your own machines'
    : `ichor plan --file ${file}  # reads the real machines`;
  return `Next:\n  ichor rehearse ${file} --ui  # rehearse in a browser\n  ${real}`;
}
