/** Follows machines that booted from the network until they run from their disk, by asking Talos on them. */
import { meet } from '../../observe/discovery/connect.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import type { MachineStage } from '../../netboot/boot/event.ts';
import type { DiskState, Start } from '../../netboot/boot/standing.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import { TALOS_API_PORT, type TalosConnector, type TalosCredentials } from '../../talos-api/port.ts';
import { systemDiskKind } from '../../talos-api/resources/disks.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { Dialer } from '../../base/world.ts';

export interface BootWatchParts {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly credentials: TalosCredentials;
  readonly signal: AbortSignal;
  cluster(): Cluster;
  diskOf(node: string): DiskState;
  /** Whether anything was ever seen or ordered for its disk. */
  isRecorded(node: string): boolean;
  /** For its next start: that it runs until then does not end the order. */
  isOrdered(node: string): boolean;
  /** By whichever server of the cluster. */
  startsOf(): ReadonlyMap<string, Start>;
  /** A change only. */
  onStage(node: string, address: string, stage: MachineStage): Promise<void>;
}

export interface BootWatch {
  /** The machine has just been given Talos: from now on it is looked for, at this address too. */
  expect(node: string, address: string): void;
  /** Ends when the signal does. */
  readonly ended: Promise<void>;
}

const LOOK_MS = 5_000;
const SWEEP_MS = 60_000;
const PARALLEL = 32;
const LONGEST_BOOT_MS = 60 * 60_000;

export function watchBoots(parts: BootWatchParts): BootWatch {
  const { clock, dialer, signal } = parts;
  /** With the address that the machine had while it booted. */
  const expected = new Map<string, string>();
  const stages = new Map<string, MachineStage>();
  /** Times of the starts that were looked at. */
  const taken = new Map<string, number>();
  const probe = createTcpProbe(dialer, clock);
  const connector = createTalosConnector({ clock, dialer });

  async function look(node: NodeSpec): Promise<void> {
    for (const address of new Set([expected.get(node.name), wantedIp(node)])) {
      if (address === undefined || (await probe.look(address, TALOS_API_PORT, signal)) !== 'open') continue;
      const stage = await stageAt({ ...parts, connector }, node, address);
      if (stage === 'installed') expected.delete(node.name);
      if (stage === undefined || stages.get(node.name) === stage) continue;
      stages.set(node.name, stage);
      await parts.onStage(node.name, address, stage);
    }
  }

  /** A server that is gone may have given them Talos, and only it would look for them. */
  function expectOthers(): void {
    for (const [node, { address, time }] of parts.startsOf()) {
      if (taken.get(node) === time) continue;
      taken.set(node, time);
      const isOver = parts.diskOf(node) === 'installed' || clock.now() - time > LONGEST_BOOT_MS;
      if (!isOver && !parts.isOrdered(node) && !expected.has(node)) expected.set(node, address);
    }
  }

  async function run(): Promise<void> {
    let sweptAt = -Infinity;
    while (!signal.aborted) {
      expectOthers();
      // Those that run are installed, whatever this server has seen: a server on another computer may have booted them.
      const isSweep = monotonic(clock) - sweptAt >= SWEEP_MS;
      const isFirst = sweptAt === -Infinity;
      // Later on a node that still runs may have been ordered to boot from the network.
      const isToBeAsked = (name: string): boolean =>
        isFirst ? parts.diskOf(name) === 'from-network' && !parts.isOrdered(name) : !parts.isRecorded(name);
      if (isSweep) sweptAt = monotonic(clock);
      const nodes = parts.cluster().nodes.filter(({ name }) => expected.has(name) || (isSweep && isToBeAsked(name)));
      for (let from = 0; from < nodes.length && !signal.aborted; from += PARALLEL)
        await Promise.all(nodes.slice(from, from + PARALLEL).map((node) => look(node).catch(() => undefined)));
      await sleep(clock, LOOK_MS, signal).catch(() => undefined);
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

interface Asking extends Pick<BootWatchParts, 'credentials' | 'signal'> {
  readonly connector: TalosConnector;
}

async function stageAt(
  { connector, credentials, signal }: Asking,
  node: NodeSpec,
  address: string,
): Promise<MachineStage | undefined> {
  const meeting = await meet({ connector, credentials, name: node.name, address }, signal);
  if (meeting.kind === 'closed') return undefined;
  const { session, mode, identity, status } = meeting;
  try {
    if (compareIdentity(node, identity).kind === 'other') return undefined;
    if (mode === 'maintenance') return 'maintenance';
    const stage = status?.stage;
    if (stage === 'installing') return 'installing';
    // Talos may also run its config from memory alone; then it has no disk of its own.
    // A control plane boots until its etcd is bootstrapped.
    const isUp = stage === 'running' || stage === 'booting';
    const isOnDisk = isUp && (await readOne(session, systemDiskKind, undefined, { signal })) !== undefined;
    return isOnDisk ? 'installed' : undefined;
  } catch {
    return undefined;
  } finally {
    session.close();
  }
}
