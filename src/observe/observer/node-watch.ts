/**
 * Watches node events, so that a change ends a wait without frequent polling. An event only triggers an observation, and is never used as a
 * fact. A broken or unsupported stream is harmless, since a waiting step also polls (step-run.ts).
 */
import { monotonic, type Clock } from '../../base/system.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { ResourceQuery } from '../../talos-api/resource.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';
import { serviceKind } from '../../talos-api/resources/runtime.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';

const MACHINE_STATUS = keyOf(machineStatusKind, 'machine');
const ETCD_SERVICE = keyOf(serviceKind, 'etcd');

function keyOf({ namespace, type }: ResourceQuery, id: string): WatchedResource {
  return { namespace, type, id };
}

export interface NodeWatchDeps {
  readonly clock: Clock;
  /**
   * The current session to a configured node. Never a maintenance session: an open stream there delays the switch to the cluster's
   * certificates by ten seconds.
   */
  readonly sessionOf: (node: string) => TalosNodeSession | undefined;
}

/** The streams of one node, shared by all listeners. */
interface NodeStreams {
  readonly session: TalosNodeSession;
  readonly startedAt: number;
  readonly stop: AbortController;
  /** All streams are open: no change that they cover is missed. */
  isStreaming: boolean;
}

/** If a node's streams end immediately, fall back to polling for this long. */
const SHORT_LIVED_MS = 5_000;

type WatchedResource = ResourceQuery & { readonly id: string };

export class NodeWatch {
  readonly #deps: NodeWatchDeps;
  readonly #streamsByNode = new Map<string, NodeStreams>();
  readonly #notBefore = new Map<string, number>();
  readonly #waiting = new Map<string, Set<() => void>>();
  #isClosed = false;

  constructor(deps: NodeWatchDeps) {
    this.#deps = deps;
  }

  /** Starts watching the node, if possible. Returns whether every change of its stage will be reported from now on. */
  follow(node: MachineSpec): boolean {
    const session = this.#isClosed ? undefined : this.#deps.sessionOf(node.name);
    const before = this.#streamsByNode.get(node.name);
    if (before?.session === session && before !== undefined) return before.isStreaming;

    before?.stop.abort(REPLACED);
    this.#streamsByNode.delete(node.name);
    const startedAt = monotonic(this.#deps.clock);
    if (session === undefined || startedAt < (this.#notBefore.get(node.name) ?? 0)) return false;

    const followed: NodeStreams = { session, startedAt, stop: new AbortController(), isStreaming: false };
    this.#streamsByNode.set(node.name, followed);
    void this.#listen(node, followed);
    return false;
  }

  /** Calls the listener once, at the node's next event. Returns a function that unsubscribes. */
  onNextEvent(node: string, listener: () => void): () => void {
    const listeners = this.#waiting.get(node) ?? new Set();
    this.#waiting.set(node, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    for (const followed of this.#streamsByNode.values()) followed.stop.abort(REPLACED);
    this.#streamsByNode.clear();
  }

  async #listen(node: MachineSpec, followed: NodeStreams): Promise<void> {
    const what = node.role === 'controlplane' ? [MACHINE_STATUS, ETCD_SERVICE] : [MACHINE_STATUS];
    let silent = what.length;
    const onFirst = (): void => {
      silent -= 1;
      followed.isStreaming = silent === 0;
    };
    await Promise.race(what.map((resource) => this.#read(node.name, followed, resource, onFirst)));

    // When one stream ends, stop the others too. The waiting steps then poll, and the watch is restarted.
    followed.stop.abort(REPLACED);
    if (this.#streamsByNode.get(node.name) === followed) this.#streamsByNode.delete(node.name);
    const retryAt = followed.startedAt + SHORT_LIVED_MS;
    this.#notBefore.set(node.name, retryAt);

    // Notify only if the streams were ever open.
    if (followed.isStreaming) this.emit(node.name);
  }

  /** Reads until the stream ends, for any reason. */
  async #read(node: string, followed: NodeStreams, resource: WatchedResource, onFirst: () => void): Promise<void> {
    let count = 0;
    try {
      for await (const _event of followed.session.watchResources(resource, { signal: followed.stop.signal })) {
        count += 1;
        if (count === 1) onFirst();
        // Notify on the initial event too, since the state may have changed since the last observation.
        this.emit(node);
      }
    } catch {
      // The next observation finds the cause: a reboot, a lost connection, or a Talos version without this resource type.
    }
  }

  /** Notifies the node's listeners of an event. */
  emit(node: string): void {
    const listeners = this.#waiting.get(node);
    this.#waiting.delete(node);
    for (const listener of listeners ?? []) listener();
  }
}

/** A fixed abort reason, which avoids creating an exception with a stack trace on every abort. */
const REPLACED = 'the node is not followed any more';
