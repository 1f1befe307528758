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
  /** The latest boot of each node, from any of the cluster's boot servers. */
  latestBoots(): ReadonlyMap<string, BootStart>;
  /** Called when a node's stage changes. */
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
  const { clock, dialer, signal } = deps;
  /** Maps each polled node to the address it had while booting. */
  const expected = new Map<string, string>();
  const stages = new Map<string, MachineStage>();
  /** The time of each node's last processed boot. */
  const processedBootTimes = new Map<string, number>();
  const isAboutToBeWiped = createWipeTimer(deps, (node) => stages.delete(node));
  const probe = createTcpProbe(dialer, clock);
  const connector = createTalosConnector({ clock, dialer });

  async function poll(node: NodeSpec): Promise<void> {
    for (const address of new Set([expected.get(node.name), wantedIp(node)])) {
      if (address === undefined || (await probe.look(address, TALOS_API_PORT, signal)) !== 'open') continue;
      const stage = await stageAt({ ...deps, connector }, node, address);
      if (stage === 'installed') {
        // The answer may predate a wipe that this server has not read of yet.
        await deps.catchUp();
        if (isAboutToBeWiped(node.name)) continue;
        expected.delete(node.name);
      }
      if (stage === undefined || stages.get(node.name) === stage) continue;
      stages.set(node.name, stage);
      await deps.onStage(node.name, address, stage);
    }
  }

  /** Also polls nodes that another server booted, since that server may have stopped. */
  function watchBootsOfOtherServers(): void {
    for (const [node, { address, time }] of deps.latestBoots()) {
      if (processedBootTimes.get(node) === time) continue;
      processedBootTimes.set(node, time);
      const isOver = deps.diskOf(node) === 'installed' || clock.now() - time > MAX_BOOT_MS;
      if (!isOver && !deps.isOrdered(node) && !expected.has(node)) expected.set(node, address);
    }
  }

  async function run(): Promise<void> {
    let sweptAt = -Infinity;
    while (!signal.aborted) {
      watchBootsOfOtherServers();
      // Periodically check other nodes too: a server on another computer may have installed them.
      const isSweep = monotonic(clock) - sweptAt >= SWEEP_MS;
      const isFirst = sweptAt === -Infinity;
      // After the first check, skip nodes that have a recorded disk state: the user may have asked for a running node to netboot.
      const shouldPoll = (name: string): boolean =>
        isFirst ? deps.diskOf(name) === 'from-network' && !deps.isOrdered(name) : !deps.isRecorded(name);
      if (isSweep) sweptAt = monotonic(clock);
      // An announced wipe may never have happened, or the machine may have been installed from another medium since.
      const mayRunAgain = (name: string): boolean => deps.resetOf(name) !== undefined && !isAboutToBeWiped(name);
      const nodes = deps
        .cluster()
        .nodes.filter(({ name }) => expected.has(name) || (isSweep && (mayRunAgain(name) || shouldPoll(name))));
      for (let from = 0; from < nodes.length && !signal.aborted; from += PARALLEL)
        await Promise.all(nodes.slice(from, from + PARALLEL).map((node) => poll(node).catch(() => undefined)));
      await sleep(clock, POLL_INTERVAL_MS, signal).catch(() => undefined);
    }
  }

  return {
    expect(node, address) {
      expected.set(node, address);
      stages.delete(node);
    },
    ended: run(),
  };
}

/** Returns whether a wipe of the node was announced recently. The time counts from when this server first saw it, since clocks may differ. */
function createWipeTimer({ clock, resetOf }: BootWatchDeps, onNew: (node: string) => void): (node: string) => boolean {
  const resets = new Map<string, { readonly id: number; readonly seenAt: number }>();
  return (node) => {
    const [id, known] = [resetOf(node), resets.get(node)];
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

async function stageAt(
  { connector, credentials, signal }: StageQuery,
  node: NodeSpec,
  address: string,
): Promise<MachineStage | undefined> {
  const meeting = await connectToMachine({ connector, credentials, name: node.name, address }, signal);
  if (meeting.kind === 'closed') return undefined;
  const { session, mode, identity, status } = meeting;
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
  } finally {
    session.close();
  }
}
