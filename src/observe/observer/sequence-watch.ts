/**
 * Hears why an install or the first boot of an upgrade fails. Talos says the reason as an event and keeps its API open for some seconds only, in
 * which nobody may look: so the events of a node are followed meanwhile. Up to 1.12 there is no API during an install, and nothing to hear.
 */
import type { TalosNodeSession } from '../../talos-api/port.ts';

interface Followed {
  readonly session: TalosNodeSession;
  readonly stop: AbortController;
}

type WatchedSequence = 'install' | 'boot';

export class SequenceWatch {
  readonly #followed = new Map<string, Followed>();
  /** By node and sequence. */
  readonly #failures = new Map<string, string>();
  readonly #onNews: (node: string) => void;

  /** Told when a sequence has failed. */
  constructor(onNews: (node: string) => void) {
    this.#onNews = onNews;
  }

  /** The stream brings all events since the node's boot, so that it does not matter when it begins. */
  follow(node: string, session: TalosNodeSession): void {
    const before = this.#followed.get(node);
    if (before?.session === session) return;
    before?.stop.abort(REPLACED);
    const followed = { session, stop: new AbortController() };
    this.#followed.set(node, followed);
    void this.#listen(node, followed);
  }

  /** In Talos' words; undefined while none has failed. */
  failureOf(node: string, sequence: WatchedSequence): string | undefined {
    return this.#failures.get(`${node} ${sequence}`);
  }

  close(): void {
    for (const { stop } of this.#followed.values()) stop.abort(REPLACED);
    this.#followed.clear();
  }

  async #listen(node: string, followed: Followed): Promise<void> {
    const { session, stop } = followed;
    const states = new Map<string, string>();
    try {
      for await (const event of session.events({ tailEvents: -1 }, { signal: stop.signal })) {
        const { payload } = event;
        if (payload.kind === 'service') states.set(payload.service, `${payload.state}: ${payload.message}`);
        if (payload.kind !== 'sequence' || !isWatched(payload.sequence)) continue;
        const key = `${node} ${payload.sequence}`;
        if (payload.error === undefined) this.#failures.delete(key);
        if (payload.error?.code !== 'fatal') continue;
        this.#failures.set(key, reasonOf(payload.error.message, states));
        this.#onNews(node);
      }
    } catch {
      // The node reboots, or the session was closed: what was heard stays.
    }
    // A boot may take longer than a connection lasts: the next look follows it again.
    if (this.#followed.get(node) === followed) this.#followed.delete(node);
  }
}

function isWatched(sequence: string): sequence is WatchedSequence {
  return sequence === 'install' || sequence === 'boot';
}

/** `sequence failed: error running phase 2 in install sequence: task 1/1: failed, REASON`. A boot that has waited too long does not say for what. */
function reasonOf(message: string, states: ReadonlyMap<string, string>): string {
  const late = /deadline exceeded/.test(message)
    ? [...states].flatMap(([service, state]) =>
        /^(waiting|preparing|failed)/i.test(state) ? `${service} is ${state}` : [],
      )
    : [];
  if (late.length > 0) return late.join('; ');
  return /: task \d+\/\d+: failed, (?<reason>[\s\S]+)$/.exec(message)?.groups?.['reason'] ?? message;
}

/** A reason of its own: without one every abort would make an exception, with its stack. */
const REPLACED = 'the node is not followed any more';
