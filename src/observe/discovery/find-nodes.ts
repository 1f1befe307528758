/** Searches the subnet for the spec's machines, one search at a time, with pauses in between. */
import { type Cluster } from '../../spec/model.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { scanForMachines, type MachineScanRequest } from './list-machines.ts';
import type { ConnectResult } from './connect.ts';
import { compareIdentity } from '../facts/identity.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import type { MachineIdentity } from '../facts/observation.ts';
import type { PortProbe } from './tcp-probe.ts';
import type { Effort } from './node-sessions.ts';
import { nearRanges } from './subnet-scan.ts';

/** A machine that was found, and its address. */
export interface MachineAtAddress {
  readonly address: string;
  readonly identity: MachineIdentity;
  /** True if the machine is configured with this cluster's certificates. */
  readonly isSecure: boolean;
}

/** A node without a hardware identity, such as a container, is recognised by its hostname once it has this cluster's certificates. */
export function isMachineOf(node: MachineSpec, machine: MachineAtAddress): boolean {
  const { kind } = compareIdentity(node, machine.identity);
  return kind === 'same' || (kind === 'unknown' && machine.isSecure && machine.identity.hostname === node.name);
}

export interface SubnetSearchOptions {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly probe: PortProbe;
  /** Extra addresses outside the subnet. */
  readonly hints?: readonly string[];
  readonly connect: MachineScanRequest['connect'];
  /** Addresses of configured machines that are already connected, which the search skips. */
  readonly reached: () => readonly string[];
  /** Takes over the sessions of all found machines, configured ones first. */
  readonly adopt: (connections: readonly ConnectResult[]) => void;
}

const PAUSE_MS = 500;
/** The pause after a search, as a multiple of its duration. A slow search also burdens the network. */
const REST_FACTOR = 4;

interface SearchRound {
  readonly result: Promise<readonly MachineAtAddress[]>;
  /** When the next search may start; Infinity while this one runs. */
  nextAt: number;
}

export class Search {
  readonly #options: SubnetSearchOptions;
  readonly #ranges: readonly string[];
  #currentRound: SearchRound | undefined;
  #known: readonly MachineAtAddress[] = [];

  constructor(options: SubnetSearchOptions) {
    this.#options = options;
    this.#ranges = nearRanges(options.cluster);
  }

  /** The machines that the last search found. */
  known(): readonly MachineAtAddress[] {
    return this.#known;
  }

  /** Starts a new search if one is due. With `thorough`, waits for the search to finish. */
  async scan(effort: Effort, signal: AbortSignal): Promise<readonly MachineAtAddress[]> {
    if (!this.#isPossible()) return [];
    if (this.#currentRound === undefined || monotonic(this.#options.clock) >= this.#currentRound.nextAt)
      this.#begin(signal);
    return effort === 'thorough' ? (this.#currentRound?.result ?? []) : this.#known;
  }

  /**
   * Searches ahead of the first observation. The result is discarded, so that the observation searches again for missing machines. Resolves
   * even if aborted.
   */
  async scanAhead(signal: AbortSignal): Promise<void> {
    if (!this.#isPossible()) return;
    this.#begin(signal);
    await this.#currentRound?.result.catch(() => undefined);
    this.#currentRound = undefined;
    this.#known = [];
  }

  #isPossible(): boolean {
    return this.#ranges.length > 0 || (this.#options.hints ?? []).length > 0;
  }

  #begin(signal: AbortSignal): void {
    const { clock } = this.#options;
    const startedAt = monotonic(clock);
    const currentRound: SearchRound = { result: this.#runScan(signal), nextAt: Number.POSITIVE_INFINITY };
    this.#currentRound = currentRound;
    currentRound.result.then(
      (machines) => {
        this.#known = machines;
        currentRound.nextAt = monotonic(clock) + Math.max(PAUSE_MS, REST_FACTOR * (monotonic(clock) - startedAt));
      },
      // A search rejects only on abort, which the caller already knows about.
      () => undefined,
    );
  }

  async #runScan(signal: AbortSignal): Promise<readonly MachineAtAddress[]> {
    const { probe, connect, reached, hints = [], cluster, adopt } = this.#options;
    const { vip } = cluster.network;
    const connections = await scanForMachines(
      { probe, connect, reached: reached(), ranges: this.#ranges, hints, vip },
      signal,
    );

    // For a machine with two addresses, prefer the one with an authenticated session.
    adopt(connections.toSorted((left, right) => Number(isSecure(right)) - Number(isSecure(left))));
    return connections.flatMap((connection) =>
      connection.kind === 'closed'
        ? []
        : [{ address: connection.address, identity: connection.identity, isSecure: isSecure(connection) }],
    );
  }
}

function isSecure(connection: ConnectResult): boolean {
  return connection.kind === 'met' && connection.mode === 'secure';
}
