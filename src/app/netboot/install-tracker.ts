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
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { watchBoots, type BootWatch } from './boot-watch.ts';
import { watchDisks } from './disk-watch.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface InstallTracker {
  diskOf(node: string): DiskState;
  /** The image to serve to a node that always boots from the network. */
  diskImageOf(node: string): DiskImage | undefined;
  /** Records that the node was served Talos at this address. */
  recordTalosServed(node: string, address: string): void;
  /** Records the address that Talos uses on the node, which may differ from iPXE's. */
  recordAddress(node: string, address: string): void;
  /** Sets the action for the node's next boot, regardless of its disk's contents. */
  order(node: string, state: 'from-network' | 'wipe'): Promise<void>;
  /** Records that the node fetched the wipe image, so that it is not served twice. */
  recordWipe(node: string): Promise<void>;
  /** Reads other servers' records. Returns false if the shared store cannot be read. */
  catchUp(): Promise<boolean>;
}

export interface InstallTrackerOptions {
  readonly source: ClusterSource;
  /** Undefined if the cluster had no secrets when the server started. */
  readonly bundle: SecretsBundle | undefined;
  cluster(): Cluster;
  onStage(node: string, address: string, stage: MachineStage): void;
  /** Prefetches the image that is, or soon will be, on the disk of a node that always netboots. */
  prepareDisk(node: string, image: DiskImage): void;
}

/** Poll interval for the bundle. The first `ichor apply` creates it, possibly after a machine has booted. */
const BUNDLE_POLL_MS = 5_000;
const REFRESH_MS = 5_000;

export async function startInstallTracker(host: ServerHost, options: InstallTrackerOptions): Promise<InstallTracker> {
  const followed = new JournaledInstallTracker(host, options);
  // Read the journal now, so that a failure stops the command before it serves anything.
  if (options.source.hasBundle(options.cluster())) await followed.open();
  else void followed.openLater();
  return followed;
}

class JournaledInstallTracker implements InstallTracker {
  readonly #host: ServerHost;
  readonly #options: InstallTrackerOptions;
  readonly #pendingAddresses = new Map<string, string>();
  #diskStates: DiskStateStore | undefined;
  #watch: BootWatch | undefined;

  constructor(host: ServerHost, options: InstallTrackerOptions) {
    this.#host = host;
    this.#options = options;
  }

  readonly diskOf = (node: string): DiskState => this.#diskStates?.stateOf(node) ?? 'from-network';

  diskImageOf(node: string): DiskImage | undefined {
    const images = this.#diskStates?.imagesOf(node);
    return images === undefined ? undefined : imageToServe(images);
  }

  readonly recordTalosServed = (node: string, address: string): void => {
    this.recordAddress(node, address);
    const diskStates = this.#diskStates;
    const images = diskStates?.imagesOf(node);
    if (diskStates !== undefined && images !== undefined)
      void this.#warnIfWriteFails(diskStates.setImages(node, afterStart(images)));
  };

  readonly recordAddress = (node: string, address: string): void => {
    const diskStates = this.#diskStates;
    const watch = this.#watch;
    if (diskStates === undefined || watch === undefined) {
      this.#pendingAddresses.set(node, address);
      return;
    }

    watch.expect(node, address);
    void this.#warnIfWriteFails(diskStates.setStart(node, address));
  };

  order(node: string, state: 'from-network' | 'wipe'): Promise<void> {
    return this.#warnIfWriteFails(this.#diskStates?.order(node, state) ?? Promise.resolve());
  }

  recordWipe(node: string): Promise<void> {
    return this.#warnIfWriteFails(this.#diskStates?.recordWipe(node) ?? Promise.resolve());
  }

  readonly catchUp = (): Promise<boolean> =>
    (this.#diskStates?.refresh() ?? Promise.resolve()).then(
      () => true,
      () => !this.#host.environment.store.isShared,
    );

  async open(): Promise<void> {
    const { source, cluster, onStage } = this.#options;
    const { environment, signal } = this.#host;
    const bundle = this.#options.bundle ?? (await source.openBundle(cluster()));
    const { journal } = environment.store;
    const id = { name: cluster().name, id: bundle.cluster.id };
    const diskStates = await openDiskStateStore({
      journal,
      cluster: id,
      now: () => environment.clock.now(),
      sharedNow: wallClock.now,
    });
    this.#diskStates = diskStates;
    const credentials = await source.issueCredentials(bundle);
    this.#watch = watchBoots({
      ...environment,
      credentials,
      signal,
      cluster,
      latestBoots: () => diskStates.starts(),
      diskOf: diskStates.stateOf,
      isRecorded: diskStates.isRecorded,
      isOrdered: diskStates.isOrdered,
      resetOf: diskStates.resetOf,
      catchUp: this.catchUp,
      onStage: async (node, address, stage) => {
        onStage(node, address, stage);
        if (stage === 'installed') await this.#warnIfWriteFails(diskStates.set(node, 'installed'));
      },
    });
    this.#followDisks(diskStates, credentials);
    for (const [node, address] of this.#pendingAddresses) this.recordTalosServed(node, address);
    void this.#refreshPeriodically(diskStates);
  }

  async openLater(): Promise<void> {
    const { cluster, source } = this.#options;
    const { environment, signal } = this.#host;
    while (!signal.aborted && !source.hasBundle(cluster()))
      await sleep(environment.clock, BUNDLE_POLL_MS, signal).catch(() => undefined);
    if (signal.aborted) return;

    await this.open().catch((reason: unknown) =>
      this.#host.warn(
        `Ichor cannot detect whether machines are installed: ${messageOf(reason)}. Put the disk first in their boot order.`,
      ),
    );
  }

  #followDisks(diskStates: DiskStateStore, credentials: TalosCredentials): void {
    const { cluster, prepareDisk } = this.#options;
    void watchDisks({
      ...this.#host.environment,
      credentials,
      signal: this.#host.signal,
      cluster,
      addressesOf(node) {
        const known = [wantedIp(node), diskStates.starts().get(node.name)?.address];
        return [...new Set(known.filter((address) => address !== undefined))];
      },
      imagesOf: diskStates.imagesOf,
      keep: (node, images) => this.#warnIfWriteFails(diskStates.setImages(node, images)),
      prepare: prepareDisk,
      onEmpty: async (node) => {
        if (diskStates.stateOf(node) === 'installed')
          await this.#warnIfWriteFails(diskStates.set(node, 'from-network'));
      },
    });
  }

  /** Periodically picks up the observations and orders of the cluster's other boot servers. */
  async #refreshPeriodically(diskStates: DiskStateStore): Promise<void> {
    const { signal } = this.#host;
    while (!signal.aborted) {
      await sleep(this.#host.environment.clock, REFRESH_MS, signal).catch(() => undefined);
      await diskStates.refresh().catch(() => undefined);
      if (!signal.aborted) await this.#warnIfWriteFails(diskStates.acknowledgeSingleBoots());
    }
  }

  #warnIfWriteFails(written: Promise<void>): Promise<void> {
    return written.catch((reason: unknown) =>
      this.#host.warn(
        `the journal could not be written (${messageOf(reason)}); this change will be lost if the server restarts`,
      ),
    );
  }
}
