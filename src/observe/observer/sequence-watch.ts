/**
 * Captures why an install or an upgrade's first boot fails. Talos reports the reason as an event and closes its API seconds later, so polling
 * could miss it. Up to Talos 1.12 there is no API during an install.
 */
import type { TalosNodeSession } from '../../talos-api/port.ts';

interface EventSubscription {
  readonly session: TalosNodeSession;
  readonly stop: AbortController;
}

type WatchedSequence = 'install' | 'boot';

export class SequenceWatch {
  readonly #subscriptions = new Map<string, EventSubscription>();
  /** Keyed by node and sequence. */
  readonly #failures = new Map<string, string>();
  readonly #onEvent: (node: string) => void;

  /** `onEvent` is called when a sequence fails. */
  constructor(onEvent: (node: string) => void) {
    this.#onEvent = onEvent;
  }

  /** The stream replays all events since boot, so it can start at any time. */
  follow(node: string, session: TalosNodeSession): void {
    const before = this.#subscriptions.get(node);
    if (before?.session === session) return;
    before?.stop.abort(REPLACED);
    const followed = { session, stop: new AbortController() };
    this.#subscriptions.set(node, followed);
    void this.#listen(node, followed);
  }

  /** Talos' error message, or undefined if the sequence has not failed. */
  failureOf(node: string, sequence: WatchedSequence): string | undefined {
    return this.#failures.get(`${node} ${sequence}`);
  }

  close(): void {
    for (const { stop } of this.#subscriptions.values()) stop.abort(REPLACED);
    this.#subscriptions.clear();
  }

  async #listen(node: string, followed: EventSubscription): Promise<void> {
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
        this.#onEvent(node);
      }
    } catch {
      // The node is rebooting, or the session was closed. Recorded failures are kept.
    }

    // A boot may outlast a connection, so let the next observation subscribe again.
    if (this.#subscriptions.get(node) === followed) this.#subscriptions.delete(node);
  }
}

function isWatched(sequence: string): sequence is WatchedSequence {
  return sequence === 'install' || sequence === 'boot';
}

/**
 * Extracts REASON from `sequence failed: error running phase 2 in install sequence: task 1/1: failed, REASON`. A timeout names no cause, so
 * the pending services are listed instead.
 */
function reasonOf(message: string, states: ReadonlyMap<string, string>): string {
  const pendingServices = /deadline exceeded/.test(message)
    ? [...states].flatMap(([service, state]) =>
        /^(waiting|preparing|failed)/i.test(state) ? `${service} is ${state}` : [],
      )
    : [];
  if (pendingServices.length > 0) return pendingServices.join('; ');

  return /: task \d+\/\d+: failed, (?<reason>[\s\S]+)$/.exec(message)?.groups?.['reason'] ?? message;
}

/** A fixed abort reason, which avoids creating an exception with a stack trace on every abort. */
const REPLACED = 'the node is not followed any more';
