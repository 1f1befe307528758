/** Polls netbooted machines through the Talos API until they run from disk. */
import { connectToMachine } from '../../observe/discovery/connect.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import type { MachineStage } from '../../netboot/boot/event.ts';
import type { DiskState, BootStart } from '../../netboot/boot/disk-state.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import { TALOS_API_PORT, type TalosConnector, type TalosCredentials } from '../../talos-api/port.ts';
import { systemDiskKind } from '../../talos-api/resources/disks.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { Dialer } from '../../base/world.ts';

export interface BootWatchDeps {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly credentials: TalosCredentials;
  readonly signal: AbortSignal;
  cluster(): Cluster;
  diskOf(node: string): DiskState;
  /** True if any disk state or order was ever recorded for the node. */
  isRecorded(node: string): boolean;
  /** True if the user has chosen what the node boots next. That choice stays pending even if the node is observed running. */
  isOrdered(node: string): boolean;
  /** Identifies a run's announcement that it wipes the node, while the machine has not booted from the network since. */
  resetOf(node: string): number | undefined;
  /** Reads the newest records. */
  catchUp(): Promise<unknown>;
  /** Returns the latest boot of each node, from any of the cluster's boot servers. */
  latestBoots(): ReadonlyMap<string, BootStart>;
  onStage(node: string, address: string, stage: MachineStage): Promise<void>;
}

export interface BootWatch {
  /** Starts polling a node that was just served Talos, at this address as well as its configured one. */
  expect(node: string, address: string): void;
  /** Resolves after the signal aborts. */
  readonly ended: Promise<void>;
}

const POLL_INTERVAL_MS = 5_000;
const SWEEP_MS = 60_000;
const PARALLEL = 32;
const MAX_BOOT_MS = 60 * 60_000;
/** A run announces a wipe just before its call. A node that still runs from its disk after this time was not wiped. */
const RESET_GRACE_MS = 2 * 60_000;

export function watchBoots(deps: BootWatchDeps): BootWatch {
  const watcher = new BootWatcher(deps);
  return { expect: (node, address) => watcher.expect(node, address), ended: watcher.run() };
}

class BootWatcher {
  readonly #deps: BootWatchDeps;
  readonly #probe: ReturnType<typeof createTcpProbe>;
  readonly #connector: TalosConnector;
  readonly #isAboutToBeWiped: (node: string) => boolean;
  /** Maps each node that is booting to the address from which it booted. These nodes are polled in every round. */
  readonly #booting = new Map<string, string>();
  readonly #reportedStages = new Map<string, MachineStage>();
  readonly #processedBootTimes = new Map<string, number>();
  #lastSweepAt: number | undefined;

  constructor(deps: BootWatchDeps) {
    const { clock, dialer } = deps;

    this.#deps = deps;
    this.#isAboutToBeWiped = createWipeTimer(deps, (node) => this.#reportedStages.delete(node));
    this.#probe = createTcpProbe(dialer, clock);
    this.#connector = createTalosConnector({ clock, dialer });
  }

  expect(node: string, address: string): void {
    this.#booting.set(node, address);
    this.#reportedStages.delete(node);
  }

  /** Polls in rounds until the signal aborts. A poll that fails is ignored. */
  async run(): Promise<void> {
    const { clock, signal } = this.#deps;

    while (!signal.aborted) {
      this.#adoptBootsOfOtherServers();

      const nodes = this.#nodesForRound();
      for (let from = 0; from < nodes.length && !signal.aborted; from += PARALLEL)
        await Promise.all(nodes.slice(from, from + PARALLEL).map((node) => this.#poll(node).catch(() => undefined)));

      await sleep(clock, POLL_INTERVAL_MS, signal).catch(() => undefined);
    }
  }

  /** Also polls nodes that another server booted, since that server may have stopped. */
  #adoptBootsOfOtherServers(): void {
    const deps = this.#deps;

    for (const [node, { address, time }] of deps.latestBoots()) {
      if (this.#processedBootTimes.get(node) === time) continue;
      this.#processedBootTimes.set(node, time);

      const isOver = deps.diskOf(node) === 'installed' || deps.clock.now() - time > MAX_BOOT_MS;
      if (!isOver && !deps.isOrdered(node) && !this.#booting.has(node)) this.#booting.set(node, address);
    }
  }

  /** Returns the booting nodes. A periodic sweep adds others, since a server on another computer may have installed them. */
  #nodesForRound(): readonly NodeSpec[] {
    const now = monotonic(this.#deps.clock);
    const isFirst = this.#lastSweepAt === undefined;
    const isSweep = this.#lastSweepAt === undefined || now - this.#lastSweepAt >= SWEEP_MS;
    if (isSweep) this.#lastSweepAt = now;

    const { nodes } = this.#deps.cluster();
    return nodes.filter(({ name }) => this.#booting.has(name) || (isSweep && this.#isSwept(name, isFirst)));
  }

  #isSwept(node: string, isFirstSweep: boolean): boolean {
    const deps = this.#deps;

    // An announced wipe may never have happened, or the machine may have been installed from another medium since.
    if (deps.resetOf(node) !== undefined && !this.#isAboutToBeWiped(node)) return true;
    if (isFirstSweep) return deps.diskOf(node) === 'from-network' && !deps.isOrdered(node);

    // Later sweeps skip a node that has a recorded disk state, since the user may have asked a running node to netboot.
    return !deps.isRecorded(node);
  }

  /** Tries the node's boot address and its configured address, and reports its stage if that has changed. */
  async #poll(node: NodeSpec): Promise<void> {
    const deps = this.#deps;

    for (const address of new Set([this.#booting.get(node.name), wantedIp(node)])) {
      if (address === undefined || (await this.#probe.look(address, TALOS_API_PORT, deps.signal)) !== 'open') continue;

      const stage = await readStage({ ...deps, connector: this.#connector }, node, address);
      if (stage === 'installed') {
        // The answer may predate a wipe that this server has not read of yet.
        await deps.catchUp();
        if (this.#isAboutToBeWiped(node.name)) continue;
        this.#booting.delete(node.name);
      }

      if (stage === undefined || this.#reportedStages.get(node.name) === stage) continue;

      this.#reportedStages.set(node.name, stage);
      await deps.onStage(node.name, address, stage);
    }
  }
}

/** Returns whether a wipe of the node was announced recently. The time counts from when this server first saw it, since clocks may differ. */
function createWipeTimer({ clock, resetOf }: BootWatchDeps, onNew: (node: string) => void): (node: string) => boolean {
  const resets = new Map<string, { readonly id: number; readonly seenAt: number }>();
  return (node) => {
    const id = resetOf(node);
    const known = resets.get(node);
    if (id === undefined) return false;
    if (known?.id === id) return monotonic(clock) - known.seenAt < RESET_GRACE_MS;

    resets.set(node, { id, seenAt: monotonic(clock) });
    onNew(node);
    return true;
  };
}

interface StageQuery extends Pick<BootWatchDeps, 'credentials' | 'signal'> {
  readonly connector: TalosConnector;
}

async function readStage(
  { connector, credentials, signal }: StageQuery,
  node: NodeSpec,
  address: string,
): Promise<MachineStage | undefined> {
  const meeting = await connectToMachine({ connector, credentials, name: node.name, address }, signal);
  if (meeting.kind === 'closed') return undefined;

  using session = meeting.session;
  const { mode, identity, status } = meeting;

  try {
    if (compareIdentity(node, identity).kind === 'other') return undefined;
    if (mode === 'maintenance') return 'maintenance';

    const stage = status?.stage;
    if (stage === 'installing') return 'installing';

    // Require a system disk, since Talos can also run from memory. Accept `booting`, since a control plane stays in that stage until etcd is
    // bootstrapped.
    const isUp = stage === 'running' || stage === 'booting';
    const isOnDisk = isUp && (await readOne(session, systemDiskKind, undefined, { signal })) !== undefined;
    return isOnDisk ? 'installed' : undefined;
  } catch {
    return undefined;
  }
}
