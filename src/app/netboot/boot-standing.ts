/**
 * Facts about the machines' disks: kept from earlier runs, and read from Talos on them with the cluster's secrets. Without secrets nobody
 * can have installed anything yet.
 */
import { messageOf } from '../../base/errors.ts';
import type { MachineStage } from '../../netboot/boot/event.ts';
import { afterStart, imageToServe, type DiskImage } from '../../netboot/boot/disk-image.ts';
import { openStanding, type DiskState, type Standing } from '../../netboot/boot/standing.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { sleep, wallClock } from '../../base/system.ts';
import type { TalosCredentials } from '../../talos-api/port.ts';
import { watchBoots, type BootWatch } from './boot-watch.ts';
import { watchDisks } from './disk-watch.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface MachineStanding {
  diskOf(node: string): DiskState;
  /** What is to be given to a node that boots from the network at every start. */
  diskImageOf(node: string): DiskImage | undefined;
  /** It was given Talos at this address. */
  started(node: string, address: string): void;
  /** Talos on it asked from this address, which may be another one than iPXE had. */
  isAt(node: string, address: string): void;
  /** The order that it gets at its next start, for any content of its disk. */
  order(node: string, state: 'from-network' | 'wipe'): Promise<void>;
  /** It has fetched the image that wipes its disk, and gets that no second time. */
  wiped(node: string): Promise<void>;
  /** Reads what other servers have kept. False when they may have kept something that cannot be read now. */
  catchUp(): Promise<boolean>;
}

export interface StandingNeeds {
  readonly source: ClusterSource;
  cluster(): Cluster;
  onStage(node: string, address: string, stage: MachineStage): void;
  /** A node that boots from the network at every start has this on its disk, or will have. */
  prepareDisk(node: string, image: DiskImage): void;
}

/** Secrets are made by the first `ichor apply`, which may come after the first machine has booted. */
const LOOK_FOR_SECRETS_MS = 5_000;
const REFRESH_MS = 5_000;

export async function followStanding(host: ServerHost, needs: StandingNeeds): Promise<MachineStanding> {
  const followed = new FollowedStanding(host, needs);
  // Secrets that are there and cannot be opened end the command before it has answered anybody.
  if (needs.source.hasBundle(needs.cluster())) await followed.open();
  else void followed.openLater();
  return followed;
}

class FollowedStanding implements MachineStanding {
  readonly #host: ServerHost;
  readonly #needs: StandingNeeds;
  readonly #early = new Map<string, string>();
  #standing: Standing | undefined;
  #watch: BootWatch | undefined;

  constructor(host: ServerHost, needs: StandingNeeds) {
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
    const standing = await openStanding({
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
      await sleep(surroundings.clock, LOOK_FOR_SECRETS_MS, signal).catch(() => undefined);
    if (signal.aborted) return;
    await this.open().catch((reason: unknown) =>
      this.#host.warn(
        `whether machines are installed is not seen: ${messageOf(reason)}. Let their firmware start the disk first.`,
      ),
    );
  }

  #followDisks(standing: Standing, credentials: TalosCredentials): void {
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

  /** Another server of the same cluster, or a person at it, may have seen or ordered something else. */
  async #refreshAgain(standing: Standing): Promise<void> {
    const { signal } = this.#host;
    while (!signal.aborted) {
      await sleep(this.#host.surroundings.clock, REFRESH_MS, signal).catch(() => undefined);
      await standing.refresh().catch(() => undefined);
      if (!signal.aborted) await this.#keep(standing.takeSingleBoots());
    }
  }

  #keep(written: Promise<void>): Promise<void> {
    return written.catch((reason: unknown) =>
      this.#host.warn(`the journal could not be written (${messageOf(reason)}); a restart will not know of this`),
    );
  }
}
