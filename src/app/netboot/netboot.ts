/** Starts a cluster's boot server with its images, machine records, leases, and the config server for armed nodes. */
import { IchorError } from '../../base/errors.ts';
import { wallClock, type Clock } from '../../base/system.ts';
import { keepInUse } from '../../images/cache/in-use.ts';
import { withConfigArguments, type BootTarget } from '../../netboot/boot-target.ts';
import type { Standalone } from '../../netboot/boot/decider.ts';
import type { BootNode } from '../../netboot/boot/directory.ts';
import type { NetbootEvent } from '../../netboot/boot/event.ts';
import { startBootServer } from '../../netboot/boot/server.ts';
import type { Timelines } from '../../netboot/boot/timeline.ts';
import { findDhcpServers, MAX_PROBE_MS, type FoundDhcpServer } from '../../netboot/dhcp/probe.ts';
import type { Leases } from '../../netboot/dhcp/server.ts';
import { remoteNetworks, type RemoteNetwork } from '../../netboot/doctor/remote-networks.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { ConfigServerEvent } from '../../netboot/http/event.ts';
import { findIpxeBinaries, SYSTEM_FOLDERS } from '../../netboot/ipxe/binaries.ts';
import type { PassedSockets } from '../../netboot/passed-sockets.ts';
import type { Cluster } from '../../spec/model.ts';
import { armAtStart, type Arming } from './arming.ts';
import { followBootCatalog, loadBootCatalog, type BootCatalog } from './boot-catalog.ts';
import { requireConfigUrlInSignedImage, startBootConfigs, type BootConfigs } from './boot-configs.ts';
import { openLeases } from './boot-leases.ts';
import { createBootOrders, type BootOrders } from './boot-orders.ts';
import { startInstallTracker, type InstallTracker } from './install-tracker.ts';
import { followTimelines, type BootTimelines } from './boot-timelines.ts';
import { createDiskTargets, type DiskTargets } from './disk-targets.ts';
import type { ClusterSource, FetchImage, ServerHost } from './host.ts';
import type { Interface } from './interface.ts';
import { openMatchboxFolder, type MatchboxFolder } from './matchbox-folder.ts';
import { KEYLESS_ORDERS, KEYLESS_TRACKER, openServerBundle } from './standalone.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { plural } from '../../base/plural.ts';

export interface NetbootRequest {
  readonly source: ClusterSource;
  /** The cluster as loaded at startup. */
  readonly cluster: Cluster;
  readonly fetchImage: FetchImage;
  readonly own: Interface;
  readonly httpPort: number;
  readonly configPort: number;
  readonly arming: Arming;
  readonly standalone: Standalone | undefined;
  readonly unknown: 'hold' | 'ignore';
  /** A DHCP range such as `10.0.4.50-10.0.4.99`. If set, this server also leases addresses. */
  readonly addresses: string | undefined;
  readonly ipxeFolder: string | undefined;
  readonly matchboxFolder: string | undefined;
  readonly sockets: PassedSockets;
  onEvent(event: NetbootEvent): void;
  onConfigEvent(event: ConfigServerEvent): void;
}

/** A summary of the server's setup at startup. */
export interface NetbootSummary {
  readonly interface: string;
  readonly address: string;
  readonly http: string;
  readonly nodes: readonly string[];
  /** Nodes that are not served, because the cluster file gives them no MAC, UUID or serial. */
  readonly left: readonly string[];
  readonly standalone?: Standalone;
  /** Nodes that a keyless server does not answer, because they try the network first. */
  readonly unanswered?: readonly string[];
  /** The names of the iPXE binaries that were found. */
  readonly binaries: readonly string[];
  readonly unknown: 'hold' | 'ignore';
  readonly hearsBroadcasts: boolean;
  /** The address range that this server leases from. */
  readonly range?: string;
  /** Other DHCP servers. Absent if the probe could not run. */
  readonly others?: readonly FoundDhcpServer[];
  /** Networks outside this server's subnet that contain nodes. */
  readonly remote: readonly RemoteNetwork[];
}

export interface RunningNetboot extends Disposable {
  readonly summary: NetbootSummary;
  /** The config server. Undefined unless a node was armed at startup. */
  readonly configServer: ConfigServer | undefined;
  readonly orders: BootOrders;
  /** The version of the cluster that is currently served. */
  cluster(): Cluster;
  timelines(): Timelines;
  close(): void;
}

/** Resolves when all ports are open. If it rejects, nothing keeps running. */
export async function startNetboot(host: ServerHost, request: NetbootRequest): Promise<RunningNetboot> {
  const shutdownController = new AbortController();
  const signal = AbortSignal.any([host.signal, shutdownController.signal]);

  const closeLater = (resource: { close(): void }): void =>
    shutdownController.signal.addEventListener('abort', () => resource.close());

  try {
    // A missing key must stop the command before the downloads and the DHCP probe.
    const bundle = await openServerBundle(request.source, request.cluster, request.standalone);
    const running = await assemble({ host: { ...host, signal }, request, bundle, clock: wallClock, closeLater });
    const orders = request.standalone === 'keyless' ? KEYLESS_ORDERS : running.orders;
    const close = (): void => shutdownController.abort();

    return { ...running, orders, close, [Symbol.dispose]: close };
  } catch (reason) {
    shutdownController.abort();
    throw reason;
  }
}

interface StartupContext {
  readonly host: ServerHost;
  readonly request: NetbootRequest;
  readonly bundle: SecretsBundle | undefined;
  /** Always the wall clock, even in a simulation, since firmware waits in real time. */
  readonly clock: Clock;
  closeLater(resource: { close(): void }): void;
}

/** State that changes while the server runs. */
interface ServerState {
  cluster: Cluster;
  catalog: BootCatalog;
  configs: BootConfigs | undefined;
  /** The reason why the latest edit of the cluster file is not being served. */
  problem?: string;
}

interface MachineTrackers {
  readonly boots: BootTimelines;
  readonly installTracker: InstallTracker;
  readonly diskTargets: DiskTargets;
  emit(event: NetbootEvent): void;
}

async function assemble(setting: StartupContext): Promise<Omit<RunningNetboot, 'close' | keyof Disposable>> {
  const { host, request, clock } = setting;
  const { cluster, own, arming, unknown, addresses, ipxeFolder, matchboxFolder } = request;
  const matchbox = matchboxFolder === undefined ? undefined : openMatchboxFolder(host, matchboxFolder, clock);
  const served: ServerState = {
    cluster,
    catalog: await loadBootCatalog(cluster, { ...request, matchbox }),
    configs: undefined,
  };
  requireConfigUrlInSignedImage(served.catalog.directory, arming.nodes, {
    address: own.address,
    port: request.configPort,
  });

  // Probe before opening the ports, or this server would answer its own probe.
  const others = await findDhcpServers({
    ...own,
    clock,
    random: host.random,
    signal: host.signal,
    onSilence: () =>
      host.inform(`No DHCP server has answered yet; waiting up to ${MAX_PROBE_MS / 1000} s for a slow one.`),
  });
  const leases = await openOwnLeases(setting, served, others);
  const machines = await followMachines(setting, served);
  if (arming.nodes.length > 0) served.configs = await openConfigs(setting, machines);
  const binaries = findIpxeBinaries(ipxeFolder === undefined ? SYSTEM_FOLDERS : [ipxeFolder]);
  const ports = await openPorts(setting, served, { ...machines, leases, matchbox, binaries });
  const configServer = served.configs?.server;

  return {
    summary: {
      interface: own.name,
      address: own.address,
      ...servedNodes(served.catalog.directory.nodes, request.standalone),
      left: served.catalog.unidentifiedNodes,
      binaries: binaries.map(({ name }) => name),
      unknown,
      remote: remoteNetworks(cluster, own),
      ...ports,
      range: addresses,
      others,
    },
    configServer,
    orders: createBootOrders({
      installTracker: machines.installTracker,
      configServer,
      armMs: arming.ms,
      checkReinstall: (nodes) => request.source.checkReinstall(served.cluster, nodes),
    }),
    cluster: () => served.cluster,
    timelines: machines.boots.timelines,
  };
}

function servedNodes(
  all: readonly BootNode[],
  standalone: Standalone | undefined,
): Pick<NetbootSummary, 'nodes' | 'standalone' | 'unanswered'> {
  const unanswered = all.flatMap((node) => (standalone === 'keyless' && node.isNetworkFirst === true ? node.name : []));
  const nodes = all.map(({ name }) => name).filter((name) => !unanswered.includes(name));
  return { nodes, ...(standalone !== undefined && { standalone, unanswered }) };
}

/** Refuses if another DHCP server is active, since the two could lease the same address twice. */
async function openOwnLeases(
  { host, request: { addresses: range, own }, clock }: StartupContext,
  served: ServerState,
  others: readonly FoundDhcpServer[] | undefined,
): Promise<Leases | undefined> {
  if (range === undefined) return undefined;
  const other = others?.find(({ givesAddresses }) => givesAddresses);
  if (other === undefined) return openLeases(host, { range, own, clock, cluster: () => served.cluster });
  throw new IchorError('refused', `the DHCP server ${other.address} already assigns addresses on this network`, {
    hint: 'Omit --addresses: the boot server works alongside an existing DHCP server. Or turn that DHCP server off first.',
  });
}

/** Tracks the machines' boot progress and disk contents. */
async function followMachines(setting: StartupContext, served: ServerState): Promise<MachineTrackers> {
  const { host, request, bundle, clock } = setting;
  const isKeyless = request.standalone === 'keyless';
  const { source, fetchImage, own, onEvent } = request;
  const cluster = (): Cluster => served.cluster;
  const boots = await followTimelines(host, { clock, cluster: cluster().name, isKeyless, emit: onEvent });
  const emit = (event: NetbootEvent): void => {
    // Ignore the probes of `ichor doctor netboot` on this computer.
    if ('mac' in event && event.mac === own.mac) return;
    onEvent(event);
    boots.take(event);
  };
  const diskTargets = createDiskTargets(host, { clock, fetchImage, cluster });
  void keepInUse(clock, () => [...served.catalog.files.values(), ...diskTargets.files.values()], host.signal);
  if (isKeyless) return { boots, installTracker: KEYLESS_TRACKER, diskTargets, emit };

  const installTracker = await startInstallTracker(host, {
    source,
    bundle,
    cluster,
    onStage(node, address, stage) {
      emit({ v: 1, time: Math.round(clock.now()), kind: 'stage', node, address, stage });
      if (stage === 'installed') void served.configs?.server.installed(node);
    },
    prepareDisk(name, image) {
      const node = served.catalog.directory.nodes.find((one) => one.name === name);
      if (node !== undefined) diskTargets.find(node, image);
    },
  });

  return { boots, installTracker, diskTargets, emit };
}

async function openConfigs(setting: StartupContext, { boots, installTracker }: MachineTrackers): Promise<BootConfigs> {
  const { host, request, clock } = setting;
  const configs = await startBootConfigs(host, {
    source: request.source,
    cluster: request.cluster,
    address: request.own.address,
    port: request.configPort,
    emit(event) {
      request.onConfigEvent(event);
      if (event.kind !== 'served') return;
      boots.take({ kind: 'config', time: event.time, node: event.node });
      installTracker.recordAddress(event.node, event.machine.address);
    },
  });
  setting.closeLater(configs);
  await armAtStart(host, configs, request.arming, clock.now());

  return configs;
}

interface PortDeps extends MachineTrackers {
  readonly leases: Leases | undefined;
  readonly matchbox: MatchboxFolder | undefined;
  readonly binaries: ReturnType<typeof findIpxeBinaries>;
}

/** Opens the ports, and follows the cluster file from then on. */
async function openPorts(
  { host, request, clock, closeLater }: StartupContext,
  served: ServerState,
  { boots, installTracker, diskTargets, emit, leases, matchbox, binaries }: PortDeps,
): Promise<Pick<NetbootSummary, 'http' | 'hearsBroadcasts'>> {
  const { own, unknown, sockets } = request;
  const http = `http://${own.address}:${request.httpPort}`;
  const configArguments = (node: string): readonly string[] => served.configs?.argumentsFor(node) ?? [];

  // Fail at startup if the config arguments make a kernel command line too long.
  for (const { name, target } of served.catalog.directory.nodes) withConfigArguments(target, configArguments(name));
  const diskTarget = (node: BootNode): BootTarget | undefined => {
    const image = installTracker.diskImageOf(node.name);
    return image === undefined ? node.target : diskTargets.find(node, image);
  };
  const server = await startBootServer({
    server: { address: own.address, http },
    clock,
    unknown,
    standalone: request.standalone,
    binaries,
    sockets,
    directory: () => served.catalog.directory,
    images: () => served.catalog.files,
    diskOf: installTracker.diskOf,
    diskTarget,
    deferredTarget: diskTargets.findConfiguredTarget,
    configArguments,
    onTalos: installTracker.recordTalosServed,
    catchUp: installTracker.catchUp,
    onWipe: (node) => void installTracker.recordWipe(node),
    problems: () => [served.problem, boots.problem()].filter((one) => one !== undefined),
    emit,
    otherFile: (path) => diskTargets.files.get(path) ?? matchbox?.asset(path),
    leases,
    profileFor: matchbox && ((labels) => matchbox.tree().find(labels)),
  });
  closeLater(server);
  if (leases !== undefined && !server.hearsBroadcasts)
    throw new IchorError('failed', 'addresses cannot be assigned: another program uses UDP port 67', {
      hint: "`ss -lnup 'sport = :67'` shows the program. Omit --addresses if it is a DHCP server.",
    });

  const onProblem = (problem: string | undefined): void => void (served.problem = problem);
  void followBootCatalog(host, { ...request, matchbox, onProblem }, (catalog, cluster) => {
    // Keep serving the previous files, since a machine may still be fetching them.
    const files = new Map([...served.catalog.files, ...catalog.files]);
    Object.assign(served, { catalog: { ...catalog, files }, cluster });
    for (const node of catalog.directory.nodes) if (node.isPersistent === true) diskTarget(node);
    host.inform(
      `${cluster.file} has changed; its ${plural(catalog.directory.nodes.length, 'node is', `${catalog.directory.nodes.length} nodes are`)} now served from the new version`,
    );
  });

  return { http, hearsBroadcasts: server.hearsBroadcasts };
}
