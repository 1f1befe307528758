/**
 * Finds each node's machine and keeps a session to it. Tries the last address used in this run, the `--at` address, the configured address,
 * and then a subnet scan. A machine is recognised by its identity, not its address.
 */
import { IchorError } from '../../base/errors.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import {
  TALOS_API_PORT,
  type TalosConnector,
  type TalosCredentials,
  type TalosNodeSession,
} from '../../talos-api/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineStatusKind, type MachineStatus } from '../../talos-api/resources/machine-status.ts';
import { compareIdentity, type IdentityVerdict } from '../facts/identity.ts';
import {
  bestConnection,
  closedConnection,
  type ClosedConnection,
  type NodeConnection,
  type OpenConnection,
} from './node-connection.ts';
import {
  FIRST_ANSWER_MS,
  connectToMachine,
  connectViaControlPlane,
  type ConnectResult,
  type FailedContact,
  type Patience,
} from './connect.ts';
import type { MachineIdentity, ObservedLink } from '../facts/observation.ts';
import type { PortState } from '../facts/port-state.ts';
import type { PortProbe } from './tcp-probe.ts';
import { isMachineOf, Search } from './find-nodes.ts';
import { AbsenceLog } from './absence-log.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import type { Silences } from './silences.ts';

export interface NodeSessionsOptions {
  readonly cluster: Cluster;
  readonly connector: TalosConnector;
  readonly credentials: TalosCredentials;
  readonly clock: Clock;
  readonly probe: PortProbe;
  /** `--at NODE=IP` */
  readonly at?: ReadonlyMap<string, string>;
  /** Extra addresses to search: they are not in the cluster file, but this cluster's machines have answered there before. */
  readonly hints?: readonly string[];
  /** Pinned keys of machines in maintenance, as their consoles show them. */
  readonly fingerprints?: ReadonlyMap<string, string>;
  readonly silences?: Silences;
}

/** `thorough` waits for a subnet search. `quick` uses the last search's result, and starts a new search in the background. */
export type Effort = 'quick' | 'thorough';

/** A machine needs no probe for this long after a search found it. */
const RECENT_CONTACT_MS = 2_500;
/** How long to wait before searching for a machine that went away. After a reboot it usually returns at the same address. */
const LOST_AFTER_MS = 20_000;

interface KeptSession {
  readonly mode: 'maintenance' | 'secure';
  readonly address: string;
  /** The control plane that forwards the calls. */
  readonly via?: string;
  readonly session: TalosNodeSession;
  readonly identity: MachineIdentity;
  readonly talos: string | undefined;
}

/** Facts that a search read from a machine whose session was kept. */
interface RecentContact {
  readonly at: number;
  readonly status: MachineStatus | undefined;
  readonly links: readonly ObservedLink[];
}

export class NodeSessions {
  readonly #options: NodeSessionsOptions;
  readonly #search: Search;
  readonly #keptSessions = new Map<string, KeptSession>();
  readonly #lastAddress = new Map<string, string>();
  /** Nodes that were configured when they last answered. */
  readonly #ranConfig = new Set<string>();
  readonly #lostSince = new Map<string, number>();
  readonly #recentContacts = new Map<string, RecentContact>();
  /** Addresses that did not answer at the last try, and the kind of failure. */
  readonly #unreachableAddresses = new Map<string, ClosedConnection>();
  /** The last probed state of the Talos port, by address. */
  readonly #ports = new Map<string, PortState>();
  readonly #absences = new AbsenceLog();
  #admittedMachines: readonly MachineSpec[] = [];
  #isClosed = false;

  constructor(sessionOptions: NodeSessionsOptions) {
    this.#options = sessionOptions;
    this.#search = new Search({
      ...sessionOptions,
      connect: (address, signal, isScanned = false) => this.#connectToMachine(address, address, signal, { isScanned }),
      reached: () => [...this.#keptSessions.values()].flatMap((kept) => (kept.mode === 'secure' ? kept.address : [])),
      adopt: (attempts) => this.#adopt(attempts),
    });
  }

  /** Makes machines that are not in the cluster file reachable like its nodes. */
  admit(machines: readonly MachineSpec[]): void {
    this.#admittedMachines = machines;
  }

  machines(): readonly MachineSpec[] {
    return [...this.#options.cluster.nodes, ...this.#admittedMachines];
  }

  async reach(name: string, effort: Effort, signal: AbortSignal): Promise<NodeConnection> {
    const node = this.#node(name);
    const kept = this.#keptSessions.get(name);

    // A thorough attempt drops a connection that goes through a control plane, to retry the direct route.
    if (kept?.via !== undefined && effort === 'thorough') this.release(name);
    else if (kept) {
      const connection = await this.#probe(name, kept, signal);
      if (connection) return connection;
      this.release(name);
    }

    const candidates = this.#candidates(node);
    const connections = await this.#tryAll(node, candidates, signal);
    const best = bestConnection(connections);
    if (best?.kind === 'open') return best;

    const elsewhere = await this.#findElsewhere(node, effort, signal);
    const all = [...connections, ...elsewhere];

    // Ignore another machine at an address that this node has not moved to yet.
    const isOther = ({ reached }: NodeConnection): boolean =>
      reached.kind === 'mistaken' && this.#ranConfig.has(name) && reached.address !== this.#lastAddress.get(name);
    const found = bestConnection(all.filter((one) => !isOther(one))) ?? closedConnection(NOWHERE);
    if (found.kind === 'open') return found;

    const ports = candidates.flatMap((address) => this.#ports.get(address) ?? []);
    // Silence at an address that the node never had does not show that it is off.
    const last = this.#lastAddress.get(name);
    if (last === undefined || this.#ports.has(last)) this.#absences.note(name, ports, monotonic(this.#options.clock));

    return this.#withAbsence(name, this.#withUnmatchedMachineHint(node, found));
  }

  /** Tries only the known addresses of a node. Undefined if it has none. */
  async reachWithoutSearch(name: string, signal: AbortSignal): Promise<NodeConnection | undefined> {
    return bestConnection(await this.#tryAll(this.#node(name), this.placesOf(name), signal));
  }

  /** Tries addresses that the cluster has on record for the node. Keeps the session and returns true if the node runs at one. */
  async findAt(name: string, addresses: readonly string[], signal: AbortSignal): Promise<boolean> {
    for (const address of addresses) {
      const attempt = await this.#connectToMachine(name, address, signal);
      if (attempt.kind === 'closed') continue;
      if (attempt.mode === 'secure' && isMachineOf(this.#node(name), { ...attempt, isSecure: true })) {
        this.#keep(name, this.#open(attempt, attempt.status));
        return true;
      }

      attempt.session.close();
    }
    return false;
  }

  /** Whether another control plane reaches the Talos API at this address. True if there is none to ask. */
  async isReachedByPeer(name: string, address: string, signal: AbortSignal): Promise<boolean> {
    const attempt = await this.#connectThroughPeer(name, address, signal);
    if (attempt?.kind === 'met') attempt.session.close();
    return attempt?.kind !== 'closed';
  }

  async #connectThroughPeer(
    name: string,
    address: string,
    signal: AbortSignal,
  ): Promise<(ConnectResult & { readonly via: string }) | undefined> {
    const helper = this.#findProxyNode(name);
    if (helper === undefined) return undefined;
    const via = { node: helper.node, host: helper.address, port: TALOS_API_PORT };
    return { ...(await connectViaControlPlane({ ...this.#options, name, address }, via, signal)), via: via.node };
  }

  /** Retries with longer deadlines, for an address that timed out although its port is open. */
  async reachPatiently(name: string, address: string, signal: AbortSignal): Promise<NodeConnection> {
    const connection = await this.#tryAddress(this.#node(name), address, signal, true);
    if (connection.kind === 'open') this.#keep(name, connection);
    return connection;
  }

  #withAbsence(name: string, connection: ClosedConnection): ClosedConnection {
    const { reached } = connection;
    const away = this.#absences.of(name);
    return reached.kind !== 'unreachable' || away.length === 0 ? connection : closedConnection({ ...reached, away });
  }

  /**
   * Adds a hint about machines in maintenance mode that match no node. One of them may be the missing node, if its MAC is misspelt or another
   * network card answered.
   */
  #withUnmatchedMachineHint(wanted: MachineSpec, connection: ClosedConnection): ClosedConnection {
    const { reached } = connection;
    if (reached.kind !== 'unreachable' || reached.hint !== undefined) return connection;

    const { nodes } = this.#options.cluster;
    const unclaimed = this.#search
      .known()
      .filter(
        ({ identity, isSecure }) =>
          !isSecure && nodes.every((node) => compareIdentity(node, identity).kind === 'other'),
      );
    if (unclaimed.length === 0) return connection;

    const near = unclaimed.find(({ identity }) =>
      wanted.identity.macs.some((mac) => identity.macs.includes(mac.toLowerCase())),
    );
    const verdict = near && compareIdentity(wanted, near.identity);
    if (verdict?.kind === 'other')
      return closedConnection({
        ...reached,
        hint: `The machine in maintenance at ${near?.address} has this node's MAC, but ${verdict.why}. Correct that in the file.`,
      });

    const listed = unclaimed.map(({ address, identity: { macs } }) => `${address} (MAC ${macs.join(', ')})`);
    return closedConnection({
      ...reached,
      hint: `Check the machine's power, network cable and console. An unknown machine is waiting in maintenance mode at ${listed.join(', and another at ')}. If that is this node or its replacement, put its MAC address in the node's entry.`,
    });
  }

  /**
   * Connects through a control plane that is reached directly. Only for nodes that have their config; a machine in maintenance cannot be
   * reached this way.
   */
  async reachThrough(name: string, signal: AbortSignal): Promise<NodeConnection | undefined> {
    const node = this.#node(name);
    const address = this.#lastAddress.get(name) ?? wantedIp(node);
    if (address === undefined) return undefined;

    const attempt = await this.#connectThroughPeer(name, address, signal);
    if (attempt?.kind !== 'met') return undefined;
    if (this.#verifyIdentity(node, 'secure', address, attempt.identity).kind === 'other') {
      attempt.session.close();
      return undefined;
    }

    this.#keptSessions.set(name, attempt);
    return this.#open(attempt, attempt.status, attempt.links);
  }

  /** Searches the subnet before any node is requested, and keeps the machines that it finds. Resolves even if aborted. */
  searchAhead(signal: AbortSignal): Promise<void> {
    return this.#search.scanAhead(signal);
  }

  /**
   * Searches the subnet for machines that have this cluster's certificates but are not in the spec, and reconnects to them. The caller closes
   * the sessions.
   */
  async strangers(signal: AbortSignal): Promise<readonly ConnectResult[]> {
    const scanResults = await this.#search.scan('thorough', signal);
    const { nodes } = this.#options.cluster;
    const own = new Set([...this.#lastAddress.values(), ...nodes.flatMap((node) => wantedIp(node) ?? [])]);
    const others = scanResults.filter(
      ({ address, identity, isSecure }) =>
        isSecure && !own.has(address) && !nodes.some((node) => compareIdentity(node, identity).kind === 'same'),
    );

    return Promise.all(others.map(({ address }) => this.#connectToMachine(address, address, signal)));
  }

  /** The open session to a node, if the node is configured and reached directly. */
  secureSessionOf(name: string): TalosNodeSession | undefined {
    const kept = this.#keptSessions.get(name);
    return kept?.mode === 'secure' && kept.via === undefined ? kept.session : undefined;
  }

  /** The addresses to try for the node without scanning the subnet. */
  placesOf(name: string): readonly string[] {
    return this.#candidates(this.#node(name));
  }

  /** Whether a search found a machine with this cluster's certificates at this address. */
  hasSeenConfigAt(address: string): boolean {
    return this.#search.known().some((scanned) => scanned.isSecure && scanned.address === address);
  }

  /** The address at which the node last answered in this run. */
  addressOf(name: string): string | undefined {
    return this.#lastAddress.get(name);
  }

  /** Probes the port with a new connection. */
  async portState(address: string, port: number, signal: AbortSignal): Promise<PortState> {
    const state = await this.#options.probe.look(address, port, signal);
    signal.throwIfAborted();
    return state;
  }

  /** Closes the node's session, so that the next `reach` reconnects. Needed before an apply takes effect. */
  release(name: string): void {
    this.#keptSessions.get(name)?.session.close();
    this.#keptSessions.delete(name);
    this.#recentContacts.delete(name);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    for (const name of this.#keptSessions.keys()) this.release(name);
  }

  #mayAdopt(name: string): boolean {
    const isKnown = this.#lastAddress.has(name) || this.#keptSessions.has(name);
    return !this.#isClosed && !isKnown && this.#options.fingerprints?.has(name) !== true;
  }

  #findProxyNode(name: string): { readonly node: string; readonly address: string } | undefined {
    for (const plane of controlPlanes({ nodes: this.machines() })) {
      const kept = this.#keptSessions.get(plane.name);
      if (plane.name !== name && kept?.mode === 'secure' && kept.via === undefined)
        return { node: plane.name, address: kept.address };
    }
    return undefined;
  }

  #node(name: string): MachineSpec {
    const isNamed = (candidate: MachineSpec): boolean => candidate.name === name;
    const node = this.#options.cluster.nodes.find(isNamed) ?? this.#admittedMachines.find(isNamed);
    if (node) return node;
    throw new IchorError('not-found', `the file has no node ${name}`);
  }

  #candidates(node: MachineSpec): readonly string[] {
    const all = [this.#lastAddress.get(node.name), this.#options.at?.get(node.name), wantedIp(node) ?? node.dnsName];
    return [...new Set(all.filter((address) => address !== undefined))];
  }

  /** Checks a kept session with one cheap call, unless it has just been opened. */
  async #probe(name: string, kept: KeptSession, signal: AbortSignal): Promise<NodeConnection | undefined> {
    const contact = this.#recentContacts.get(name);
    this.#recentContacts.delete(name);
    if (contact !== undefined && monotonic(this.#options.clock) - contact.at < RECENT_CONTACT_MS)
      return this.#open(kept, contact.status, contact.links);

    try {
      const options = { signal, timeoutMs: FIRST_ANSWER_MS };
      const status = await readOne(kept.session, machineStatusKind, undefined, options);
      return this.#open(kept, status);
    } catch {
      signal.throwIfAborted();
      return undefined;
    }
  }

  async #tryAll(
    node: MachineSpec,
    addresses: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly NodeConnection[]> {
    const connections = await Promise.all(addresses.map((address) => this.#tryAddress(node, address, signal)));
    const best = bestConnection(connections);

    for (const connection of connections) {
      if (connection.kind === 'open' && connection !== best) connection.session.close();
    }

    if (best?.kind === 'open') this.#keep(node.name, best);
    return connections;
  }

  #keep(name: string, connection: OpenConnection): void {
    const { reached, session, identity, talos } = connection;
    // A concurrent search may have stored another session.
    if (this.#keptSessions.get(name)?.session !== session) this.release(name);
    this.#keptSessions.set(name, { mode: reached.kind, address: reached.address, session, identity, talos });
    this.#lastAddress.set(name, reached.address);
    if (reached.kind === 'secure') this.#ranConfig.add(name);
    else this.#ranConfig.delete(name);
    this.#lostSince.delete(name);
    this.#absences.end(name);
  }

  /**
   * Keeps the sessions that a search opened to the spec's machines, to avoid contacting them twice. Applies only on this run's first contact,
   * since a session from before an apply may keep reporting maintenance mode. Nodes with a pinned key are skipped, because the search did not
   * check it.
   */
  #adopt(attempts: readonly ConnectResult[]): void {
    for (const attempt of attempts) {
      if (attempt.kind === 'closed') continue;

      const node = this.#options.cluster.nodes.find((spec) => compareIdentity(spec, attempt.identity).kind === 'same');
      if (node !== undefined && this.#mayAdopt(node.name)) {
        this.#keep(node.name, this.#open(attempt, attempt.status));
        const { status, links } = attempt;
        this.#recentContacts.set(node.name, { at: monotonic(this.#options.clock), status, links });
      } else attempt.session.close();
    }
  }

  async #tryAddress(
    node: MachineSpec,
    address: string,
    signal: AbortSignal,
    isPatient = false,
  ): Promise<NodeConnection> {
    // If nothing listened last time, probe only the port. Waiting for a reboot takes many attempts, and a full one costs keys, TLS and a
    // session.
    const before = this.#unreachableAddresses.get(address);
    if (before !== undefined && !isPatient) {
      const state = await this.#options.probe.look(address, TALOS_API_PORT, signal);
      signal.throwIfAborted();
      this.#ports.set(address, state);
      // An error from when the port was still open is stale.
      if (state !== 'open') return isSilence(before) ? before : closedConnection({ ...PORT_CLOSED, tried: [address] });
    }

    const attempt = await this.#connectToMachine(node.name, address, signal, { isPatient });
    if (attempt.kind === 'closed' && attempt.reached.kind === 'unreachable')
      this.#unreachableAddresses.set(address, attempt);
    else this.#unreachableAddresses.delete(address);

    if (attempt.kind === 'closed') return attempt;

    const verdict = this.#verifyIdentity(node, attempt.mode, address, attempt.identity);
    if (verdict.kind !== 'other')
      return { ...this.#open(attempt, attempt.status, attempt.links), resources: attempt.resources };

    attempt.session.close();
    return closedConnection({ kind: 'mistaken', address, why: verdict.why });
  }

  #connectToMachine(name: string, address: string, signal: AbortSignal, patience?: Patience): Promise<ConnectResult> {
    const fingerprint = this.#options.fingerprints?.get(name);
    return connectToMachine({ ...this.#options, name, address, ...patience, fingerprint }, signal);
  }

  /**
   * Checks that the machine is this node. A machine in maintenance mode must match by identity, pinned key or configured address, since the
   * config that it will receive contains the cluster's keys.
   */
  #verifyIdentity(
    node: MachineSpec,
    mode: 'maintenance' | 'secure',
    address: string,
    identity: MachineIdentity,
  ): IdentityVerdict {
    const verdict = compareIdentity(node, identity);
    if (
      verdict.kind !== 'unknown' ||
      mode === 'secure' ||
      address === wantedIp(node) ||
      this.#options.fingerprints?.has(node.name)
    )
      return verdict;

    return {
      kind: 'other',
      why: `the file has no unique MAC, UUID or serial number for ${node.name}, so Ichor cannot tell this machine from others`,
    };
  }

  #open(kept: KeptSession, status: MachineStatus | undefined, links?: readonly ObservedLink[]): OpenConnection {
    const { address, session, identity, talos } = kept;
    const fingerprint = kept.mode === 'secure' ? undefined : session.peerFingerprint();
    const reached = {
      kind: kept.mode,
      address,
      via: kept.via,
      fingerprint,
    };

    return { kind: 'open', reached, session, identity, talos, status, links };
  }

  async #findElsewhere(node: MachineSpec, effort: Effort, signal: AbortSignal): Promise<readonly NodeConnection[]> {
    const isAwaited = effort === 'quick' && this.#mayComeBack(node.name);
    const scanResults = isAwaited ? this.#search.known() : await this.#search.scan(effort, signal);
    const adopted = this.#keptSessions.get(node.name);

    if (adopted !== undefined) {
      const connection = await this.#probe(node.name, adopted, signal);
      if (connection !== undefined) return [connection];
      this.release(node.name);
    }

    const tried = new Set(this.#candidates(node));
    const fitting = scanResults.filter((scanned) => !tried.has(scanned.address) && isMachineOf(node, scanned));

    return this.#tryAll(
      node,
      fitting.map((scanned) => scanned.address),
      signal,
    );
  }

  /** Whether the machine answered in this run and has not been away for long. */
  #mayComeBack(name: string): boolean {
    if (!this.#lastAddress.has(name)) return false;
    const now = monotonic(this.#options.clock);
    const lostSince = this.#lostSince.get(name) ?? now;
    this.#lostSince.set(name, lostSince);
    return now - lostSince < LOST_AFTER_MS;
  }
}

const NOWHERE: FailedContact = {
  kind: 'unreachable',
  tried: [],
  code: 'not-found',
  why: 'its address is not known and no machine with its identity was found',
};

const PORT_CLOSED = { kind: 'unreachable', code: 'unreachable', why: 'no connection' } as const;

function isSilence({ reached }: ClosedConnection): boolean {
  return reached.kind === 'unreachable' && (reached.code === 'unreachable' || reached.code === 'deadline');
}
