/** The last look at each node, for callers that need more facts at once: facts that were read a moment ago are not asked for again. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { OpenConnection } from '../discovery/node-connection.ts';

interface Look {
  /** Its session remembers the facts that were read, and asks the node for the rest. */
  readonly connection: OpenConnection;
  /** Every fact was asked for. */
  readonly isWhole: boolean;
}

/** From the end of a look to the next check of its facts. */
const SAME_MOMENT_MS = 500;
/** From the end of a look at the whole cluster, which may take long itself, until its health is judged. */
const JUST_NOW_MS = 5_000;

interface Kept extends Look {
  readonly at: number;
  readonly goodUntil: number;
}

export class LatestLooks {
  readonly #clock: Clock;
  readonly #looks = new Map<string, Kept>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  keep(node: string, look: Look): void {
    const at = monotonic(this.#clock);
    this.#looks.set(node, { ...look, at, goodUntil: at + JUST_NOW_MS });
  }

  /** Only from this very moment. */
  recent(node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    return look !== undefined && monotonic(this.#clock) - look.at < SAME_MOMENT_MS ? look.connection : undefined;
  }

  /** Not older than that. */
  since(at: number, node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    return look !== undefined && look.at >= at ? look.connection : undefined;
  }

  /** The look at the whole cluster that began then has ended. */
  endRun(startedAt: number): void {
    const goodUntil = monotonic(this.#clock) + JUST_NOW_MS;
    for (const [node, look] of this.#looks) if (look.at >= startedAt) this.#looks.set(node, { ...look, goodUntil });
  }

  /** The last whole look, once and right after it: a caller that looks again wants to see changes. */
  takeWhole(node: string): OpenConnection | undefined {
    const look = this.#looks.get(node);
    if (look?.isWhole !== true || monotonic(this.#clock) >= look.goodUntil) return undefined;
    this.#looks.delete(node);
    return look.connection;
  }
}
