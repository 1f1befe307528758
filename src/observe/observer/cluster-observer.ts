/**
 * Observes the cluster, reading all nodes in parallel. Each fact has its source, or the reason why it is unread. An unreachable machine is
 * never an error here.
 */
import pLimit from 'p-limit';
import { messageOf } from '../../base/errors.ts';
import { once } from '../../base/once.ts';
import { monotonic } from '../../base/system.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { readNodeKeys } from '../facts/node-keys.ts';
import type { KubernetesConnector, KubernetesCredentials } from '../../kubernetes/port.ts';
import type { NodeMachines } from '../../providers/proxmox/machines.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import type { Digest } from '../machine-config/digest.ts';
import { NO_QUORUM_FACT } from '../facts/etcd.ts';
import { hasLostLeader } from '../facts/node-state.ts';
import { readInstallerPull } from '../facts/install.ts';
import { KubeletReader } from './kubelet.ts';
import { readNodeDrift } from '../facts/node-drift.ts';
import { KubernetesReader, kubernetesNodeOf } from '../facts/kubernetes.ts';
import { RecentReads } from './recent-reads.ts';
import {
  read,
  unread,
  valueOf,
  type Fact,
  type KubernetesObservation,
  type NodeFacts,
  type NodeObservation,
  type Observation,
  type Reached,
} from '../facts/observation.ts';
import { SequenceWatch } from './sequence-watch.ts';
import { NodeWatch } from './node-watch.ts';
import type { NodeEventFeed, Observer, ObserveRequest } from './observer.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { withOwnSignal } from './child-signal.ts';
import type { NodeConnection, OpenConnection } from '../discovery/node-connection.ts';
import { NodeSessions, type NodeSessionsOptions } from '../discovery/node-sessions.ts';
import { readGrubEntries } from '../facts/grub-entries.ts';
import { ALL_FACTS, factsUnread, NOT_ASKED, readFacts } from './node-facts.ts';
import { withReadCache } from './cached-session.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import type { SecretChange, SecretsBundle } from '../../talos/secrets-bundle.ts';
import { CLOCKS_APART } from '../discovery/connect.ts';
import { readIsUpgradeBoot } from '../facts/boot-fallback.ts';
import { neededDevices } from '../../spec/needed-devices.ts';
import { LookAhead, PORT_PROBE_TIMEOUT_MS } from '../discovery/look-ahead.ts';
import type { HeldConfigs } from '../facts/config.ts';

export interface ObserverDeps extends NodeSessionsOptions {
  /** The connections to the machines, if they were opened before; the observer closes them. */
  readonly reach?: NodeSessions;
  readonly kubernetes: KubernetesConnector;
  readonly kubernetesCredentials: KubernetesCredentials;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly digest: Digest;
  /** Number of nodes that are contacted at the same time. */
  readonly parallel: number;
  /** The VMs that Ichor manages, if any. */
  readonly machines?: NodeMachines;
  /** The bundle to verify. Absent when the secrets were made for this run. */
  readonly bundle?: SecretsBundle;
  /** Finds the newest copy of the bundle that a rotation has kept on this computer. */
  readonly findBundleCopy?: () => Promise<string | undefined>;
  readonly rotation?: { readonly changes: readonly SecretChange[] };
  /** Gets the configs of each node as they are read. They hold secrets. */
  readonly onConfigs?: (node: string, configs: HeldConfigs) => void;
  /** Gets each node that answers as soon as it is read, without its Kubernetes facts. */
  readonly onNode?: (seen: NodeObservation) => void;
}

/** Sessions are kept between observations; `close` ends them. */
export interface LiveObserver extends Observer {
  readonly reach: NodeSessions;
  readonly kubernetes: KubernetesReader;
  /** The caching connection from the node's last full observation. Available once, and only right after that observation. */
  justRead(node: string): OpenConnection | undefined;
  follow(nodes: readonly string[]): NodeEventFeed;
  close(): void;
}

export function createObserver(deps: ObserverDeps): LiveObserver {
  const reach = deps.reach ?? new NodeSessions(deps);
  const kubernetes = new KubernetesReader(deps.kubernetes, deps.kubernetesCredentials, deps.clock);
  const watch = new NodeWatch({ clock: deps.clock, sessionOf: (node) => reach.secureSessionOf(node) });
  const kubelets = new KubeletReader({ reach, kubernetes, clock: deps.clock });
  const recentReads = new RecentReads(deps.clock);
  const sequences = new SequenceWatch((node) => watch.emit(node));
  const ahead = new LookAhead(deps, reach);
  const reader: Reader = { deps, reach, ahead, kubernetes, kubelets, recentReads, sequences };

  return {
    reach,
    kubernetes,
    observe: (request, signal) => observe(reader, request, signal),
    justRead: (node) => recentReads.takeFullRead(node),
    follow: (nodes) => follow(reach, watch, nodes),
    close() {
      ahead.close();
      watch.close();
      sequences.close();
      reach.close();
      kubernetes.close();
    },
  };
}

type Unreachable = Reached & { readonly kind: 'unreachable' };

function follow(reach: NodeSessions, watch: NodeWatch, nodes: readonly string[]): NodeEventFeed {
  const specs = reach.machines().filter((node) => nodes.includes(node.name));
  const streaming = specs.map((node) => watch.follow(node));

  return {
    isComplete: streaming.every(Boolean),
    onSign(listener) {
      const ends = specs.map((node) => watch.onNextEvent(node.name, listener));
      return () => {
        for (const end of ends) end();
      };
    },
  };
}

interface Reader {
  readonly deps: ObserverDeps;
  readonly reach: NodeSessions;
  readonly kubernetes: KubernetesReader;
  readonly ahead: LookAhead;
  readonly kubelets: KubeletReader;
  readonly recentReads: RecentReads;
  readonly sequences: SequenceWatch;
}

async function observe(reader: Reader, request: ObserveRequest, signal: AbortSignal): Promise<Observation> {
  const { clock, parallel } = reader.deps;
  const startedAt = monotonic(clock);
  const limiter = pLimit(Math.max(1, parallel));
  const { others } = request;
  const visit = (spec: MachineSpec): NodeReadContext => {
    const own = others === undefined || others.than === spec.name ? request : { ...request, facts: others.facts };
    return { reader, spec, request: own, signal };
  };
  const specs = reader.reach.machines().filter((node) => request.nodes.includes(node.name));
  const [direct, machines] = await Promise.all([
    Promise.all(specs.map((node) => limiter(() => observeWithBootEvents(visit(node))))),
    Promise.all(specs.map((node) => limiter(() => observeMachine(visit(node))))),
  ]);
  const nodes = await Promise.all(specs.map((spec, index) => retryUnreachable(visit(spec), direct[index])));
  const kubernetes = request.kubernetes
    ? await observeKubernetes(reader, nodes, signal)
    : unread<KubernetesObservation>(NOT_ASKED);
  const whole = await Promise.all(
    nodes.map((node, index) => {
      const spec = specs[index];
      const seen = { ...node, facts: { ...node.facts, virtualMachine: machines[index] ?? unread(NOT_ASKED) } };
      return spec === undefined ? seen : withNode(visit(spec), { seen, kubernetes, startedAt });
    }),
  );
  reader.recentReads.endRun(startedAt);

  return { v: 1, at: clock.now(), monotonicAt: monotonic(clock), nodes: whole, kubernetes };
}

/** The observation so far, before a machine's Kubernetes facts are added. */
interface PartialObservation {
  readonly seen: NodeObservation;
  readonly kubernetes: Fact<KubernetesObservation>;
  readonly startedAt: number;
}

/** Adds the machine's Node, and the facts that depend on it. */
async function withNode(
  { reader, spec, request, signal }: NodeReadContext,
  { seen, kubernetes, startedAt }: PartialObservation,
): Promise<NodeObservation> {
  if (!request.facts.includes('kubernetesNode')) return seen;

  const reachedAt = seen.reached.kind === 'secure' ? seen.reached.address : undefined;
  const kubernetesNode = kubernetesNodeOf(spec, kubernetes, reachedAt, valueOf(seen.facts.bootId));
  const facts = { ...seen.facts, kubernetesNode };
  if (seen.reached.kind !== 'secure') return { ...seen, facts };

  const known = valueOf(kubernetesNode);
  if (known == null)
    return request.facts.includes('kubelet')
      ? { ...seen, facts: { ...facts, kubelet: await reader.kubelets.read(spec.name, signal) } }
      : { ...seen, facts };

  if (known.installer?.writtenIn !== undefined && request.facts.includes('isUpgradeBoot'))
    facts.isUpgradeBoot = await readIsUpgradeBoot(reader.recentReads.since(startedAt, spec.name)?.session, signal);
  const recent = reader.recentReads.since(startedAt, spec.name)?.session;
  const entries = recent && (await readGrubEntries({ facts }, recent, signal));
  if (entries !== undefined) facts.bootEntries = entries;
  const wanted = request.facts.includes('nodeDrift') ? listedSpec(reader, spec) : undefined;
  if (wanted === undefined) return { ...seen, facts };

  const own = reader.reach.secureSessionOf(spec.name);
  const session = own && (reader.recentReads.since(startedAt, spec.name)?.session ?? own);
  const node = reader.kubernetes.nodeNamed(known.name);
  const config = reader.deps.rendered.get(spec.name)?.config;
  const nodeDrift = await readNodeDrift({ spec: wanted, config }, session, node, signal);

  return { ...seen, facts: { ...facts, nodeDrift } };
}

/** Reads Kubernetes through the configured control planes, at the addresses where this run reached them. */
async function observeKubernetes(
  reader: Reader,
  observed: readonly NodeObservation[],
  signal: AbortSignal,
): Promise<Fact<KubernetesObservation>> {
  const planes = reader.reach.machines().filter((node) => node.role === 'controlplane');
  const addresses = planes.flatMap((node) => {
    const reached = observed.find((candidate) => candidate.node === node.name)?.reached;
    if (reached === undefined) return reader.reach.addressOf(node.name) ?? [];
    return reached.kind === 'secure' ? [reached.address] : [];
  });
  const leaderless = observed.filter(hasLostLeader).length;
  if (leaderless > 0 && leaderless === addresses.length) return NO_QUORUM_FACT;

  const first = await reader.kubernetes.read(addresses, signal);
  if (first.kind === 'read' || !observed.some(({ facts }) => valueOf(facts.apiServer)?.isReady === true)) return first;

  // An API server has just passed `/readyz`, so the failure was transient. Retry once.
  reader.kubernetes.expire();
  return reader.kubernetes.read(addresses, signal);
}

function listedSpec({ deps }: Reader, spec: MachineSpec): NodeSpec | undefined {
  return deps.cluster.nodes.find((node) => node.name === spec.name);
}

/** The inputs for one observation of one node. */
interface NodeReadContext {
  readonly reader: Reader;
  readonly spec: MachineSpec;
  readonly request: ObserveRequest;
  readonly signal: AbortSignal;
}

/** Observes the node, and adds the events of its install or first boot, which stay known after it stops answering. */
async function observeWithBootEvents(visit: NodeReadContext): Promise<NodeObservation> {
  const { reader, spec, request } = visit;
  const seen = await observeNode(visit);
  const session = seen.reached.kind === 'secure' ? reader.reach.secureSessionOf(spec.name) : undefined;
  if (session !== undefined && valueOf(seen.facts.mayFallBack) === true) reader.sequences.follow(spec.name, session);
  const failure = reader.sequences.failureOf(spec.name, 'boot');
  const bootFailure = failure === undefined ? seen.facts.bootFailure : read(failure, 'Events');
  const whole = { ...seen, facts: { ...seen.facts, bootFailure } };

  return request.facts.includes('install') ? withInstall(visit, whole) : whole;
}

async function withInstall({ reader, spec, signal }: NodeReadContext, seen: NodeObservation): Promise<NodeObservation> {
  const session = seen.reached.kind === 'secure' ? reader.reach.secureSessionOf(spec.name) : undefined;
  // A container has no system disk either, but is never installed.
  const isInstalling = !isContainer(spec) && valueOf(seen.facts.systemDisk) === null;
  if (session !== undefined && isInstalling) reader.sequences.follow(spec.name, session);
  const failure = reader.sequences.failureOf(spec.name, 'install');
  const pull =
    session === undefined || !isInstalling || failure !== undefined
      ? undefined
      : await readInstallerPull(session, { signal }).catch(() => undefined);
  signal.throwIfAborted();
  const install = { pull, failure };

  return { ...seen, facts: { ...seen.facts, install: read(install, 'Events, log of machined') } };
}

async function observeNode(visit: NodeReadContext): Promise<NodeObservation> {
  const { reader, spec, request, signal } = visit;
  const recent = request.recentWillDo === true ? reader.recentReads.recent(spec.name) : undefined;

  // Reuse the recent connection only if its session is still open.
  if (recent !== undefined && reader.reach.secureSessionOf(spec.name) !== undefined) return readThrough(visit, recent);

  const connection = await reader.ahead.reach(spec.name, request.effort ?? 'quick', signal);
  if (connection.kind === 'open') return readAndCache(visit, connection);

  return { node: spec.name, reached: connection.reached, facts: factsUnread(connection.reached.why) };
}

async function observeMachine({
  reader,
  spec,
  request,
  signal,
}: NodeReadContext): Promise<NodeFacts['virtualMachine']> {
  const { machines } = reader.deps;
  if (!request.facts.includes('virtualMachine')) return unread(NOT_ASKED);

  const node = spec.proxmox?.api === undefined ? undefined : listedSpec(reader, spec);
  if (machines === undefined || node === undefined) return read(null, 'the spec');

  try {
    return read(await machines.look(node, signal), 'Proxmox API');
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}

/** Retries an unreachable node through a reachable control plane. */
async function retryUnreachable(visit: NodeReadContext, seen: NodeObservation | undefined): Promise<NodeObservation> {
  if (seen === undefined) return observeNode(visit);
  if (seen.reached.kind !== 'unreachable') return seen;

  const { effort, probesPorts = false } = visit.request;
  if (effort !== 'thorough') return probesPorts ? probePorts(visit, seen, seen.reached) : seen;

  const [connection, silent] = await Promise.all([
    // Going through a control plane would hide a wrong clock, which is a fault of the node and not of the network.
    seen.reached.why === CLOCKS_APART ? undefined : visit.reader.reach.reachThrough(visit.spec.name, visit.signal),
    probePorts(visit, seen, seen.reached),
  ]);
  const found = connection ?? (await retrySlow(visit, silent.reached));

  return found?.kind === 'open' ? readAndCache(visit, found) : silent;
}

/** A timeout on an open port may only mean that the node or this computer is slow, so retry with longer timeouts. */
async function retrySlow(
  { reader, spec, signal }: NodeReadContext,
  reached: Reached,
): Promise<NodeConnection | undefined> {
  if (reached.kind !== 'unreachable' || reached.code !== 'deadline') return undefined;
  const open = reached.ports?.find(({ state }) => state === 'open');
  return open && reader.reach.reachPatiently(spec.name, open.address, signal);
}

/** Probes the ports to tell a firewall from a powered-off machine or a missing route. */
async function probePorts(
  visit: NodeReadContext,
  seen: NodeObservation,
  reached: Unreachable,
): Promise<NodeObservation> {
  const { reader, spec, signal } = visit;
  const places = [...new Set([...reader.reach.placesOf(spec.name), ...reached.tried])];
  const ports = await Promise.all(
    places.map(async (address) => ({
      address,
      port: TALOS_API_PORT,
      state: await reader.deps.probe.look(address, TALOS_API_PORT, signal, PORT_PROBE_TIMEOUT_MS),
    })),
  );
  signal.throwIfAborted();

  return ports.length === 0 ? seen : { ...seen, reached: { ...reached, ports } };
}

/** Reads the facts, and keeps the caching connection for callers that need more right afterwards. */
async function readAndCache(visit: NodeReadContext, connection: OpenConnection): Promise<NodeObservation> {
  const remembering = { ...connection, session: withReadCache(connection.session, connection.resources) };
  const seen = await readThrough(visit, remembering);
  visit.reader.deps.onNode?.(seen);
  const { facts } = visit.request;

  if (connection.reached.kind === 'secure')
    visit.reader.recentReads.keep(visit.spec.name, {
      connection: remembering,
      isFullRead: facts.length === ALL_FACTS.length,
    });

  return seen;
}

async function readThrough(visit: NodeReadContext, connection: OpenConnection): Promise<NodeObservation> {
  const { reader, spec, request, signal } = visit;
  const { rendered, digest } = reader.deps;
  const wantedConfig = rendered.get(spec.name);
  const listed = listedSpec(reader, spec);
  const needsKeys = request.facts.includes('nodeDrift') && connection.reached.kind === 'secure';
  const { reached } = connection;
  const isDirect = reached.kind === 'secure' && reached.via === undefined;
  const askApiServer = isDirect ? () => reader.kubernetes.whyNotReady(reached.address, signal) : undefined;
  const readMirrorPods = isDirect ? once(() => reader.kubernetes.mirrorPods(reached.address, signal)) : undefined;
  const [facts] = await withOwnSignal(signal, (own) =>
    Promise.all([
      readFacts({
        node: spec,
        connection,
        wantedConfig,
        digest,
        onConfigs: (configs) => reader.deps.onConfigs?.(spec.name, configs),
        options: { signal: own },
        askApiServer,
        readMirrorPods,
        bundle: reader.deps.bundle,
        secretChanges: reader.deps.rotation?.changes,
        wanted: request.facts,
        needsDevices: () => listed !== undefined && neededDevices(reader.deps.cluster, listed).length > 0,
      }),
      // Prefetch the node's labels, annotations and taints into the session's cache, which also keeps failures. Otherwise all nodes would be
      // queried at once after the Kubernetes Nodes are read.
      needsKeys && readNodeKeys(connection.session, { signal: own }).catch(() => undefined),
    ]),
  );
  signal.throwIfAborted();

  return { node: spec.name, reached: connection.reached, facts };
}
