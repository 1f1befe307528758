/**
 * The state of each node's disk, as reported by the node, set by the user, or announced by a run that wipes it. It is persisted so that a restarted or second server gives the
 * same answer, even if the machine is off and cannot be queried.
 */
import * as z from 'zod';
import type { Journal } from '../../store/journal.ts';
import { diskImages, type DiskImages } from './disk-image.ts';

const DISK_STATES = ['installed', 'from-network', 'wipe'] as const;

/**
 * `installed`: boot from the disk. `from-network`: ignore the disk. `wipe`: wipe the disk once at the next network boot, since Talos would
 * otherwise load its old config and skip installation.
 */
export type DiskState = (typeof DISK_STATES)[number];

export interface DiskStateStore {
  stateOf(node: string): DiskState;
  /** Whether a disk state was ever observed or ordered for the node. */
  isRecorded(node: string): boolean;
  /** True if the user set the state and the node has not booted from the network since. The running system does not override such a state. */
  isOrdered(node: string): boolean;
  /** The installed images of a node that always boots from the network, once observed. */
  imagesOf(node: string): DiskImages | undefined;
  /** The address that each node had when any of the servers served it Talos. Every server must poll these addresses. */
  starts(): ReadonlyMap<string, BootStart>;
  /** Each setter resolves once the record is stored. */
  set(node: string, state: DiskState): Promise<void>;
  order(node: string, state: DiskState): Promise<void>;
  setImages(node: string, images: DiskImages): Promise<void>;
  setStart(node: string, address: string): Promise<void>;
  /** Records that the machine has fetched the image that wipes its disk. */
  recordWipe(node: string): Promise<void>;
  wipeCount(node: string): number;
  /** Records that a run is about to wipe the node's system disk. Writes nothing for a node that no boot server knows, which netboots anyway. */
  announceReset(node: string): Promise<void>;
  /** The time of that announcement, until the machine boots from the network or another state is recorded. */
  resetOf(node: string): number | undefined;
  /** Returns the node's pending one-time boot request. It overrides the disk state until it is served, cancelled or expires. */
  singleBootOf(node: string): SingleBoot | undefined;
  orderSingleBoot(node: string, state: DiskState, until: number): Promise<void>;
  endSingleBoot(node: string): Promise<void>;
  /** Acknowledges pending one-time boot orders, so that the commands know a server has read them. */
  acknowledgeSingleBoots(): Promise<void>;
  /** Reloads the records, including those written by other servers. */
  refresh(): Promise<void>;
}

export interface SingleBoot {
  readonly state: DiskState;
  readonly until: number;
  /** True once a boot server has acknowledged the request. */
  readonly isTaken: boolean;
}

export interface BootStart {
  readonly address: string;
  readonly time: number;
}

/** A fixed run id, so that all boot servers of a cluster share one journal file. */
const RUN_ID = 'netboot';

const about = { cluster: z.string(), node: z.string(), time: z.number() };
const record = z.discriminatedUnion('kind', [
  z.object({
    ...about,
    kind: z.enum(DISK_STATES),
    isOrdered: z.boolean().optional(),
    isWiped: z.boolean().optional(),
    // Boot servers of older Ichor versions ignore this field, and take the record for an order.
    isReset: z.boolean().optional(),
  }),
  // Boot servers of older Ichor versions skip the three `single-boot` record kinds, so they ignore one-time boot requests.
  z.object({ ...about, kind: z.literal('single-boot'), state: z.enum(DISK_STATES), until: z.number() }),
  z.object({ ...about, kind: z.literal('single-boot-taken'), until: z.number() }),
  z.object({ ...about, kind: z.literal('single-boot-ended') }),
  z.object({ ...about, kind: z.literal('disk-image'), images: diskImages }),
  z.object({ ...about, kind: z.literal('started'), address: z.string() }),
]);

type DiskStateRecord = z.infer<typeof record>;
type RecordPayload = DiskStateRecord extends infer One
  ? One extends unknown
    ? Omit<One, keyof typeof about>
    : never
  : never;

interface NodeBootState {
  readonly state?: DiskState;
  readonly isOrdered?: boolean;
  readonly images?: DiskImages;
  readonly start?: BootStart;
  readonly single?: SingleBoot;
  readonly wipes?: number;
  readonly resetAt?: number;
}

export interface DiskStateStoreOptions {
  readonly journal: Journal;
  /** `id` distinguishes the cluster from an earlier one with the same name. */
  readonly cluster: { readonly name: string; readonly id: string };
  now(): number;
  /** The clock for expiring single boots if `now` differs between processes, as it does in a simulation. */
  readonly sharedNow?: () => number;
}

export async function openDiskStateStore(options: DiskStateStoreOptions): Promise<DiskStateStore> {
  const store = new JournalDiskStateStore(options);
  await store.refresh();
  return store;
}

class JournalDiskStateStore implements DiskStateStore {
  readonly #options: DiskStateStoreOptions;
  #nodes = new Map<string, NodeBootState>();
  #seq = 0;
  /** Records written by this server that no read has returned yet. They are already in effect. */
  readonly #unconfirmedRecords = new Map<string, DiskStateRecord>();
  #reads = 0;
  #newestRead = 0;

  constructor(options: DiskStateStoreOptions) {
    this.#options = options;
  }

  readonly stateOf = (node: string): DiskState =>
    this.singleBootOf(node)?.state ?? this.#nodes.get(node)?.state ?? 'from-network';

  readonly isRecorded = (node: string): boolean => this.#nodes.get(node)?.state !== undefined;

  readonly isOrdered = (node: string): boolean => this.#nodes.get(node)?.isOrdered === true;

  readonly imagesOf = (node: string): DiskImages | undefined => this.#nodes.get(node)?.images;

  starts(): ReadonlyMap<string, BootStart> {
    return new Map([...this.#nodes].flatMap(([node, { start }]) => (start === undefined ? [] : [[node, start]])));
  }

  async set(node: string, state: DiskState): Promise<void> {
    if ((this.#nodes.get(node)?.state ?? 'from-network') !== state) await this.#appendRecord(node, { kind: state });
  }

  async order(node: string, state: DiskState): Promise<void> {
    const isUnchanged =
      this.stateOf(node) === state &&
      this.isOrdered(node) &&
      this.singleBootOf(node) === undefined &&
      this.resetOf(node) === undefined;
    if (!isUnchanged) await this.#appendRecord(node, { kind: state, isOrdered: true });
  }

  recordWipe(node: string): Promise<void> {
    return this.#appendRecord(node, { kind: 'from-network', isOrdered: true, isWiped: true });
  }

  async announceReset(node: string): Promise<void> {
    if (this.#nodes.has(node)) await this.#appendRecord(node, { kind: 'from-network', isOrdered: true, isReset: true });
  }

  readonly resetOf = (node: string): number | undefined => this.#nodes.get(node)?.resetAt;

  wipeCount(node: string): number {
    return this.#nodes.get(node)?.wipes ?? 0;
  }

  singleBootOf(node: string): SingleBoot | undefined {
    const single = this.#nodes.get(node)?.single;
    const { now, sharedNow = now } = this.#options;
    return single !== undefined && sharedNow() < single.until ? single : undefined;
  }

  orderSingleBoot(node: string, state: DiskState, until: number): Promise<void> {
    return this.#appendRecord(node, { kind: 'single-boot', state, until });
  }

  async endSingleBoot(node: string): Promise<void> {
    if (this.singleBootOf(node) !== undefined) await this.#appendRecord(node, { kind: 'single-boot-ended' });
  }

  async acknowledgeSingleBoots(): Promise<void> {
    for (const node of this.#nodes.keys()) {
      const single = this.singleBootOf(node);
      if (single?.isTaken === false) await this.#appendRecord(node, { kind: 'single-boot-taken', until: single.until });
    }
  }

  async setImages(node: string, images: DiskImages): Promise<void> {
    if (JSON.stringify(this.imagesOf(node)) !== JSON.stringify(images))
      await this.#appendRecord(node, { kind: 'disk-image', images });
  }

  async setStart(node: string, address: string): Promise<void> {
    await this.#appendRecord(node, { kind: 'started', address });
  }

  async refresh(): Promise<void> {
    const { journal, cluster } = this.#options;
    const number = (this.#reads += 1);
    const records = await journal.read(cluster.name, RUN_ID);
    if (number < this.#newestRead) return;

    this.#newestRead = number;
    this.#seq = Math.max(this.#seq, records.length);
    this.#nodes = new Map();

    for (const found of records) {
      const { success, data } = record.safeParse(found);
      if (success && data.cluster === cluster.id) this.#applyRecord(data);
      if (this.#unconfirmedRecords.size > 0) this.#unconfirmedRecords.delete(JSON.stringify(found));
    }

    for (const own of this.#unconfirmedRecords.values()) this.#applyRecord(own);
  }

  async #appendRecord(node: string, fact: RecordPayload): Promise<void> {
    const { journal, cluster, now } = this.#options;
    const kept = { ...fact, node, cluster: cluster.id, time: Math.round(now()) };

    // Apply the record before writing it, so that a machine that asks meanwhile gets the new answer.
    this.#applyRecord(kept);
    this.#seq += 1;
    const whole = { v: 1, runId: RUN_ID, seq: this.#seq, ...kept };
    this.#unconfirmedRecords.set(JSON.stringify(whole), kept);
    const readsBefore = await journal.append(cluster.name, whole).then(() => this.#reads);

    // Only a read that is still in flight can miss the record.
    if (readsBefore === this.#newestRead) this.#unconfirmedRecords.delete(JSON.stringify(whole));
  }

  #applyRecord(kept: DiskStateRecord): void {
    const known = this.#nodes.get(kept.node) ?? {};
    this.#nodes.set(kept.node, { ...known, ...changesFromRecord(kept, known) });
  }
}

function changesFromRecord(kept: DiskStateRecord, { single, wipes = 0 }: NodeBootState): NodeBootState {
  switch (kept.kind) {
    case 'disk-image':
      return { images: kept.images };
    case 'started':
      return {
        start: { address: kept.address, time: kept.time },
        isOrdered: false,
        resetAt: undefined,
        single: single?.state === 'from-network' ? undefined : single,
      };
    case 'single-boot':
      return { single: { state: kept.state, until: kept.until, isTaken: false } };
    case 'single-boot-taken':
      return single?.until === kept.until ? { single: { ...single, isTaken: true } } : {};
    case 'single-boot-ended':
      return { single: undefined };
    default:
      return {
        state: kept.kind,
        isOrdered: kept.isOrdered === true,
        resetAt: kept.isReset === true ? kept.time : undefined,
        // A state set by the user cancels the one-time boot. An observed state cancels a one-time wipe, since a running node is not dead.
        single: kept.isOrdered === true || single?.state === 'wipe' ? undefined : single,
        wipes: wipes + (kept.isWiped === true ? 1 : 0),
      };
  }
}
