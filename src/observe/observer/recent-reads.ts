/** Keeps each node's last observation briefly, so that callers which need more facts do not repeat its requests. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { OpenConnection } from '../discovery/node-connection.ts';

interface NodeRead {
  /** A connection whose session caches the answers so far, and asks the node for the rest. */
  readonly connection: OpenConnection;
  /** Every fact was asked for. */
  readonly isWhole: boolean;
}

/** How long a node's observation can be reused as current. */
const POLL_REUSE_MS = 500;
/** How long health checks can reuse a full observation. Counted from its end, since it may take long itself. */
const HEALTH_REUSE_MS = 5_000;

interface Kept extends NodeRead {
  readonly at: number;
  readonly goodUntil: number;
}

export class RecentReads {
  readonly #clock: Clock;
  readonly #looks = new Map<string, Kept>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  keep(node: string, look: NodeRead): void {
    const at = monotonic(this.#clock);
    this.#looks.set(node, { ...look, at, goodUntil: at + HEALTH_REUSE_MS });
  }

  /** The node's connection, if it was observed within `POLL_REUSE_MS`. */
  recent(node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    return look !== undefined && monotonic(this.#clock) - look.at < POLL_REUSE_MS ? look.connection : undefined;
  }

  /** The node's connection, if it was observed at or after `at`. */
  since(at: number, node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    return look !== undefined && look.at >= at ? look.connection : undefined;
  }

  /** Marks the end of the observation that began at `startedAt`, and restarts its entries' lifetime. */
  endRun(startedAt: number): void {
    const goodUntil = monotonic(this.#clock) + HEALTH_REUSE_MS;
    for (const [node, look] of this.#looks) if (look.at >= startedAt) this.#looks.set(node, { ...look, goodUntil });
  }

  /** Hands out the last full observation once, while it is fresh. A caller that asks again wants new data. */
  takeWhole(node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    if (look?.isWhole !== true || monotonic(this.#clock) >= look.goodUntil) return undefined;
    this.#looks.delete(node);
    return look.connection;
  }
}
