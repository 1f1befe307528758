/** Keeps each node's last observation briefly, so that callers which need more facts do not repeat its requests. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { OpenConnection } from '../discovery/node-connection.ts';

interface NodeRead {
  /** A connection whose session caches the answers so far, and asks the node for the rest. */
  readonly connection: OpenConnection;
  /** True if the observation requested all of the node's facts. */
  readonly isFullRead: boolean;
}

/** How long a node's observation can be reused as current. */
const POLL_REUSE_MS = 500;
/** How long health checks can reuse a full observation. Counted from its end, since it may take long itself. */
const HEALTH_REUSE_MS = 5_000;

interface CachedRead extends NodeRead {
  readonly at: number;
  readonly goodUntil: number;
}

export class RecentReads {
  readonly #clock: Clock;
  readonly #entries = new Map<string, CachedRead>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  keep(node: string, entry: NodeRead): void {
    const at = monotonic(this.#clock);
    this.#entries.set(node, { ...entry, at, goodUntil: at + HEALTH_REUSE_MS });
  }

  /** The node's connection, if it was observed within `POLL_REUSE_MS`. */
  recent(node: string): OpenConnection | undefined {
    const entry = this.#entries.get(node);
    return entry !== undefined && monotonic(this.#clock) - entry.at < POLL_REUSE_MS ? entry.connection : undefined;
  }

  /** The node's connection, if it was observed at or after `at`. */
  since(at: number, node: string): OpenConnection | undefined {
    const entry = this.#entries.get(node);
    return entry !== undefined && entry.at >= at ? entry.connection : undefined;
  }

  /** Marks the end of the observation that began at `startedAt`, and restarts its entries' lifetime. */
  endRun(startedAt: number): void {
    const goodUntil = monotonic(this.#clock) + HEALTH_REUSE_MS;
    for (const [node, entry] of this.#entries)
      if (entry.at >= startedAt) this.#entries.set(node, { ...entry, goodUntil });
  }

  /** Hands out the last full observation once, while it is fresh. A caller that asks again wants new data. */
  takeFullRead(node: string): OpenConnection | undefined {
    const entry = this.#entries.get(node);
    if (entry?.isFullRead !== true || monotonic(this.#clock) >= entry.goodUntil) return undefined;
    this.#entries.delete(node);
    return entry.connection;
  }
}
