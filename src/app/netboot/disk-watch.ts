/**
 * Tracks the installed image of nodes that always netboot. Reads the running image, then follows machined's log, which is the only source for
 * disk writes and rollbacks.
 */
import { parseInstallerImage } from '../../images/urls.ts';
import { connectToMachine } from '../../observe/discovery/connect.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import {
  afterReverting,
  afterRunning,
  afterStart,
  afterWriting,
  type DiskImage,
  type DiskImages,
} from '../../netboot/boot/disk-image.ts';
import { parseInstallerEvent } from '../../talos/installer-log.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { TALOS_API_PORT, type TalosCredentials, type TalosNodeSession } from '../../talos-api/port.ts';
import { systemDiskKind } from '../../talos-api/resources/disks.ts';
import { readBootedImage } from '../../talos-api/resources/extensions.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { readBootId } from '../../talos-api/resources/machine.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';
import type { Dialer } from '../../base/world.ts';

export interface DiskWatchDeps {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly credentials: TalosCredentials;
  readonly signal: AbortSignal;
  cluster(): Cluster;
  addressesOf(node: NodeSpec): readonly string[];
  imagesOf(node: string): DiskImages | undefined;
  keep(node: string, images: DiskImages): Promise<void>;
  /** Prefetches an image that the node will request soon. */
  prepare(node: string, image: DiskImage): void;
  /** Called when the node's disk no longer holds Talos. */
  onEmpty(node: string): Promise<void>;
}

const POLL_INTERVAL_MS = 2_000;

/** Runs until the signal aborts. */
export async function watchDisks(deps: DiskWatchDeps): Promise<void> {
  const { clock, signal, cluster } = deps;
  const watch = new DiskWatch(deps);
  const followed = new Set<string>();

  while (!signal.aborted) {
    for (const node of cluster().nodes) {
      if (node.boot.persistent !== true || followed.has(node.name)) continue;
      followed.add(node.name);
      void watch
        .follow(node)
        .catch(() => undefined)
        .finally(() => followed.delete(node.name));
    }
    await sleep(clock, POLL_INTERVAL_MS, signal).catch(() => undefined);
  }
}

class DiskWatch {
  readonly #deps: DiskWatchDeps;

  constructor(deps: DiskWatchDeps) {
    this.#deps = deps;
  }

  /** Follows the node until it stops responding. */
  async follow(node: NodeSpec): Promise<void> {
    const { clock, dialer, credentials, signal, addressesOf } = this.#deps;
    const connector = createTalosConnector({ clock, dialer });

    for (const address of addressesOf(node)) {
      if ((await createTcpProbe(dialer, clock).look(address, TALOS_API_PORT, signal)) !== 'open') continue;

      const meeting = await connectToMachine({ connector, credentials, name: node.name, address }, signal);
      if (meeting.kind === 'closed') continue;

      using session = meeting.session;
      const { mode, identity, talos, status } = meeting;
      if (compareIdentity(node, identity).kind === 'other') continue;
      if (mode === 'maintenance') return await this.#deps.onEmpty(node.name);
      if (talos === undefined || (await readOne(session, systemDiskKind, undefined, { signal })) === undefined)
        continue;

      const isInProgress = status?.stage === 'upgrading' || status?.stage === 'rebooting';
      return await this.#followDisk(node.name, session, { talos, isInProgress });
    }
  }

  async #followDisk(
    node: string,
    session: TalosNodeSession,
    { talos, isInProgress }: { readonly talos: string; readonly isInProgress: boolean },
  ): Promise<void> {
    const { signal, imagesOf, keep, prepare } = this.#deps;
    const bootId = await readBootId(session, { signal });
    if (bootId === undefined) return;

    const { schematic } = await readBootedImage(session, { signal });
    const running = { talos, schematic: schematic?.id ?? VANILLA_SCHEMATIC_ID };
    let images = afterRunning(imagesOf(node), running, bootId);
    await keep(node, images);
    prepare(node, images.current);
    let writing: DiskImage | undefined;

    // Replay recent log lines if an upgrade or reboot is in progress and no disk write is recorded yet.
    const isNewWrite = isInProgress && images.writtenIn !== bootId;
    const request = { id: 'machined', follow: true, tailLines: isNewWrite ? REPLAYED_LOG_LINES : 0 };

    for await (const line of session.logs(request, { signal })) {
      const installerEvent = parseInstallerEvent(line);
      if (installerEvent?.kind === 'writing') {
        writing = imageIn(installerEvent.installer, running);
        prepare(node, writing);
        continue;
      }

      if (installerEvent?.kind === 'written' && writing !== undefined) images = afterWriting(images, writing, bootId);
      else if (installerEvent?.kind === 'kexec') images = afterStart(images);
      else if (installerEvent?.kind === 'reverted') images = afterReverting(images, bootId);
      else continue;

      await keep(node, images);
    }
  }
}

const REPLAYED_LOG_LINES = 500;

/** Maps an installer reference to a bootable image. A custom installer has no kernel to download, so it maps to the vanilla schematic. */
function imageIn(installer: string, running: DiskImage): DiskImage {
  const parsed = parseInstallerImage(installer);
  const { talos = running.talos } = parsed;
  return { talos, schematic: parsed.kind === 'factory' ? parsed.schematicId : VANILLA_SCHEMATIC_ID };
}
