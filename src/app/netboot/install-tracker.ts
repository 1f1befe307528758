/**
 * Tracks each machine's install status, from the journal and from the Talos API. If the cluster has no secrets yet, no machine counts as
 * installed.
 */
import { messageOf } from '../../base/errors.ts';
import type { MachineStage } from '../../netboot/boot/event.ts';
import { afterStart, imageToServe, type DiskImage } from '../../netboot/boot/disk-image.ts';
import { openDiskStateStore, type DiskState, type DiskStateStore } from '../../netboot/boot/disk-state.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { sleep, wallClock } from '../../base/system.ts';
import type { TalosCredentials } from '../../talos-api/port.ts';
import { watchBoots, type BootWatch } from './boot-watch.ts';
import { watchDisks } from './disk-watch.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface InstallTracker {
  diskOf(node: string): DiskState;
  /** The image to serve to a node that always boots from the network. */
  diskImageOf(node: string): DiskImage | undefined;
  /** Records that the node was served Talos at this address. */
  started(node: string, address: string): void;
  /** Records the address that Talos uses on the node, which may differ from iPXE's. */
  isAt(node: string, address: string): void;
  /** Sets the action for the node's next boot, regardless of its disk's contents. */
  order(node: string, state: 'from-network' | 'wipe'): Promise<void>;
  /** Records that the node fetched the wipe image, so that it is not served twice. */
  wiped(node: string): Promise<void>;
  /** Reads other servers' records. Returns false if the shared store cannot be read. */
  catchUp(): Promise<boolean>;
}

export interface InstallTrackerOptions {
  readonly source: ClusterSource;
  cluster(): Cluster;
  onStage(node: string, address: string, stage: MachineStage): void;
  /** Prefetches the image that is, or soon will be, on the disk of a node that always netboots. */
  prepareDisk(node: string, image: DiskImage): void;
}

/** Poll interval for the bundle. The first `ichor apply` creates it, possibly after a machine has booted. */
const BUNDLE_POLL_MS = 5_000;
const REFRESH_MS = 5_000;

export async function startInstallTracker(host: ServerHost, needs: InstallTrackerOptions): Promise<InstallTracker> {
  const followed = new JournaledInstallTracker(host, needs);
  // Open an existing bundle now, so that a failure stops the command before it serves anything.
  if (needs.source.hasBundle(needs.cluster())) await followed.open();
  else void followed.openLater();
  return followed;
}

class JournaledInstallTracker implements InstallTracker {
  readonly #host: ServerHost;
  readonly #needs: InstallTrackerOptions;
  readonly #early = new Map<string, string>();
  #standing: DiskStateStore | undefined;
  #watch: BootWatch | undefined;

  constructor(host: ServerHost, needs: InstallTrackerOptions) {
    this.#host = host;
    this.#needs = needs;
  }

  readonly diskOf = (node: string): DiskState => this.#standing?.stateOf(node) ?? 'from-network';

  diskImageOf(node: string): DiskImage | undefined {
    const images = this.#standing?.imagesOf(node);
    return images === undefined ? undefined : imageToServe(images);
  }

  readonly started = (node: string, address: string): void => {
    this.isAt(node, address);
    const standing = this.#standing;
    const images = standing?.imagesOf(node);
    if (standing !== undefined && images !== undefined) void this.#keep(standing.setImages(node, afterStart(images)));
  };

  readonly isAt = (node: string, address: string): void => {
    const [standing, watch] = [this.#standing, this.#watch];
    if (standing === undefined || watch === undefined) {
      this.#early.set(node, address);
      return;
    }
    watch.expect(node, address);
    void this.#keep(standing.setStart(node, address));
  };

  order(node: string, state: 'from-network' | 'wipe'): Promise<void> {
    return this.#keep(this.#standing?.order(node, state) ?? Promise.resolve());
  }

  wiped(node: string): Promise<void> {
    return this.#keep(this.#standing?.wiped(node) ?? Promise.resolve());
  }

  readonly catchUp = (): Promise<boolean> =>
    (this.#standing?.refresh() ?? Promise.resolve()).then(
      () => true,
      () => !this.#host.surroundings.store.isShared,
    );

  async open(): Promise<void> {
    const { source, cluster, onStage } = this.#needs;
    const { surroundings, signal } = this.#host;
    const bundle = await source.openBundle(cluster());
    const { journal } = surroundings.store;
    const id = { name: cluster().name, id: bundle.cluster.id };
    const standing = await openDiskStateStore({
      journal,
      cluster: id,
      now: () => surroundings.clock.now(),
      sharedNow: wallClock.now,
    });
    this.#standing = standing;
    const credentials = await source.issueCredentials(bundle);
    this.#watch = watchBoots({
      ...surroundings,
      credentials,
      signal,
      cluster,
      startsOf: () => standing.starts(),
      diskOf: standing.stateOf,
      isRecorded: standing.isRecorded,
      isOrdered: standing.isOrdered,
      onStage: async (node, address, stage) => {
        onStage(node, address, stage);
        if (stage === 'installed') await this.#keep(standing.set(node, 'installed'));
      },
    });
    this.#followDisks(standing, credentials);
    for (const [node, address] of this.#early) this.started(node, address);
    void this.#refreshAgain(standing);
  }

  async openLater(): Promise<void> {
    const { cluster, source } = this.#needs;
    const { surroundings, signal } = this.#host;
    while (!signal.aborted && !source.hasBundle(cluster()))
      await sleep(surroundings.clock, BUNDLE_POLL_MS, signal).catch(() => undefined);
    if (signal.aborted) return;
    await this.open().catch((reason: unknown) =>
      this.#host.warn(
        `Ichor cannot detect whether machines are installed: ${messageOf(reason)}. Put the disk first in their boot order.`,
      ),
    );
  }

  #followDisks(standing: DiskStateStore, credentials: TalosCredentials): void {
    const { cluster, prepareDisk } = this.#needs;
    void watchDisks({
      ...this.#host.surroundings,
      credentials,
      signal: this.#host.signal,
      cluster,
      addressesOf(node) {
        const known = [wantedIp(node), standing.starts().get(node.name)?.address];
        return [...new Set(known.filter((address) => address !== undefined))];
      },
      imagesOf: standing.imagesOf,
      keep: (node, images) => this.#keep(standing.setImages(node, images)),
      prepare: prepareDisk,
      onEmpty: async (node) => {
        if (standing.stateOf(node) === 'installed') await this.#keep(standing.set(node, 'from-network'));
      },
    });
  }

  /** Periodically picks up the observations and orders of the cluster's other boot servers. */
  async #refreshAgain(standing: DiskStateStore): Promise<void> {
    const { signal } = this.#host;
    while (!signal.aborted) {
      await sleep(this.#host.surroundings.clock, REFRESH_MS, signal).catch(() => undefined);
      await standing.refresh().catch(() => undefined);
      if (!signal.aborted) await this.#keep(standing.takeSingleBoots());
    }
  }

  #keep(written: Promise<void>): Promise<void> {
    return written.catch((reason: unknown) =>
      this.#host.warn(
        `the journal could not be written (${messageOf(reason)}); this change will be lost if the server restarts`,
      ),
    );
  }
}
