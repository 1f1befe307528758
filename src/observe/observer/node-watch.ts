/**
 * Follows the events of nodes, so that a change ends a wait without repeated questions. An event is only a reason to look: only the facts
 * that are read then count. A stream that breaks, or that a node does not offer, loses nothing, since a waiting step also looks again from
 * time to time (step-run.ts).
 */
import { monotonic, type Clock } from '../../base/system.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { ResourceQuery } from '../../talos-api/resource.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';
import { serviceKind } from '../../talos-api/resources/runtime.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';

const MACHINE_STATUS = keyOf(machineStatusKind, 'machine');
const ETCD_SERVICE = keyOf(serviceKind, 'etcd');

function keyOf({ namespace, type }: ResourceQuery, id: string): Followable {
  return { namespace, type, id };
}

export interface WatchParts {
  readonly clock: Clock;
  /**
   * The session that is in use for a node that runs its config. Never one in maintenance: a stream that is open there delays the
   * switch to the cluster's certificates by ten seconds.
   */
  readonly sessionOf: (node: string) => TalosNodeSession | undefined;
}

/** The streams of one node, shared by all listeners. */
interface Followed {
  readonly session: TalosNodeSession;
  readonly startedAt: number;
  readonly stop: AbortController;
  /** All streams are open: no change that they cover is missed. */
  isHeard: boolean;
}

/** A node whose streams end as soon as they begin is left to polling for this long. */
const SHORT_LIVED_MS = 5_000;

type Followable = ResourceQuery & { readonly id: string };

export class NodeWatch {
  readonly #parts: WatchParts;
  readonly #followed = new Map<string, Followed>();
  readonly #notBefore = new Map<string, number>();
  readonly #waiting = new Map<string, Set<() => void>>();
  #isClosed = false;

  constructor(parts: WatchParts) {
    this.#parts = parts;
  }

  /** Whether every change of the node's stage will be reported from now on. Begins to follow the node where that is possible. */
  follow(node: MachineSpec): boolean {
    const session = this.#isClosed ? undefined : this.#parts.sessionOf(node.name);
    const before = this.#followed.get(node.name);
    if (before?.session === session && before !== undefined) return before.isHeard;
    before?.stop.abort(REPLACED);
    this.#followed.delete(node.name);
    const startedAt = monotonic(this.#parts.clock);
    if (session === undefined || startedAt < (this.#notBefore.get(node.name) ?? 0)) return false;
    const followed: Followed = { session, startedAt, stop: new AbortController(), isHeard: false };
    this.#followed.set(node.name, followed);
    void this.#listen(node, followed);
    return false;
  }

  /** Calls back once at the next sign from the node; returns the function that ends the wait. */
  onSign(node: string, listener: () => void): () => void {
    const listeners = this.#waiting.get(node) ?? new Set();
    this.#waiting.set(node, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    for (const followed of this.#followed.values()) followed.stop.abort(REPLACED);
    this.#followed.clear();
  }

  async #listen(node: MachineSpec, followed: Followed): Promise<void> {
    const what = node.role === 'controlplane' ? [MACHINE_STATUS, ETCD_SERVICE] : [MACHINE_STATUS];
    let silent = what.length;
    const onFirst = (): void => {
      silent -= 1;
      followed.isHeard = silent === 0;
    };
    await Promise.race(what.map((resource) => this.#read(node.name, followed, resource, onFirst)));
    // When one stream ends, the others are ended too: the waiting steps look, and the node is followed anew.
    followed.stop.abort(REPLACED);
    if (this.#followed.get(node.name) === followed) this.#followed.delete(node.name);
    const retryAt = followed.startedAt + SHORT_LIVED_MS;
    this.#notBefore.set(node.name, retryAt);
    // The end of streams that were never offered has no meaning.
    if (followed.isHeard) this.tell(node.name);
  }

  /** Reads until the stream ends, for any reason. */
  async #read(node: string, followed: Followed, resource: Followable, onFirst: () => void): Promise<void> {
    let count = 0;
    try {
      for await (const _event of followed.session.watchResources(resource, { signal: followed.stop.signal })) {
        count += 1;
        if (count === 1) onFirst();
        // The first event is the state as the stream begins: it may have changed since it was looked at.
        this.tell(node);
      }
    } catch {
      // A reboot, a lost connection, a version that does not know the type: the look that follows finds out which.
    }
  }

  /** Calls the listeners: there is news of the node. */
  tell(node: string): void {
    const listeners = this.#waiting.get(node);
    this.#waiting.delete(node);
    for (const listener of listeners ?? []) listener();
  }
}

/** A fixed reason: without one every abort would create an exception, with its stack. */
const REPLACED = 'the node is not followed any more';
