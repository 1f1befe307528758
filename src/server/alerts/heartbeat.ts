/** Pings a monitor such as healthchecks.io while the service works, so that the monitor can raise an alarm when the pings stop. */
import { randomUUID } from 'node:crypto';
import type { Host } from '../../app/environment/host.ts';
import type { ClusterState } from '../../app/watch/state.ts';
import type { Watch } from '../../app/watch/watch.ts';
import { messageOf } from '../../base/errors.ts';
import type { Store } from '../../store/port.ts';
import type { Log } from '../log.ts';
import { openReceiver, type DeliveryFailure } from './receiver.ts';

export type Heartbeat = () => Promise<DeliveryFailure | undefined>;

export function openHeartbeat(host: Host, place: string): Heartbeat {
  const hint = 'Write --heartbeat env:NAME or --heartbeat file:PATH, where the variable or file holds the URL.';
  const send = openReceiver(host, { place, title: 'the heartbeat', hint, isSecret: true });

  return () => send({ method: 'GET' });
}

export interface HeartbeatOptions {
  readonly heartbeat: Heartbeat;
  readonly store: Pick<Store, 'records' | 'isShared'>;
  readonly log: Log;
  /** False while an alert waits for a webhook that has failed. */
  readonly isDelivering: () => boolean;
}

/** The record in which a replica shows the others that it has polled its cluster. Its value changes with each successful poll. */
const LAST_POLL = 'last-poll';

type Source = Pick<Watch, 'subscribe' | 'states'>;

/**
 * Pings whenever every cluster has had a successful poll since the last ping, so that one cluster's polls never hide that another is not
 * watched. That includes the clusters of other replicas. A poll that finds a cluster down is successful, since the webhooks report that.
 *
 * Returns a function that stops the pings.
 */
export function sendHeartbeats(watch: Source, options: HeartbeatOptions): () => Promise<void> {
  const pinger = new Pinger(watch, options);
  const unsubscribe = watch.subscribe((event) => {
    if (event.kind === 'looked' && event.state.isMine) pinger.notePoll(event.state);
  });

  return () => {
    unsubscribe();
    return pinger.settled();
  };
}

class Pinger {
  readonly #watch: Source;
  readonly #options: HeartbeatOptions;
  /** The mark of each cluster's latest poll, if that has succeeded. */
  readonly #marks = new Map<string, string>();
  #pingedMarks: ReadonlyMap<string, unknown> = new Map();
  /** The clusters whose mark the other replicas have yet to get. */
  readonly #unshared = new Set<string>();
  #round: Promise<void> | undefined;
  #lastFailure: string | undefined;

  constructor(watch: Source, options: HeartbeatOptions) {
    this.#watch = watch;
    this.#options = options;
  }

  notePoll({ name, poll, error }: ClusterState): void {
    if (poll === undefined || error !== undefined || !this.#options.isDelivering())
      return void this.#marks.delete(name);

    this.#marks.set(name, randomUUID());
    if (this.#options.store.isShared) this.#unshared.add(name);

    // Polls that end during a slow ping count for the next one, so nothing queues up.
    this.#round ??= this.#pingIfAllPolled()
      .catch((reason: unknown) => this.#report(`the state store cannot be used: ${messageOf(reason)}`))
      .finally(() => (this.#round = undefined));
  }

  async settled(): Promise<void> {
    await this.#round;
  }

  async #pingIfAllPolled(): Promise<void> {
    const { heartbeat, store, isDelivering } = this.#options;
    for (const name of this.#unshared) {
      this.#unshared.delete(name);
      await store.records.update(name, LAST_POLL, () => this.#marks.get(name));
    }

    const marks = new Map<string, unknown>();
    for (const { name, isMine } of this.#watch.states())
      marks.set(name, isMine ? this.#marks.get(name) : await store.records.read(name, LAST_POLL));

    const isFresh = marks.entries().every(([name, mark]) => mark !== undefined && mark !== this.#pingedMarks.get(name));
    if (!isFresh || !isDelivering()) return;

    this.#pingedMarks = marks;
    this.#report((await heartbeat())?.why);
  }

  /** A lasting failure is logged once. */
  #report(failure: string | undefined): void {
    const { log } = this.#options;
    if (failure === undefined) log.debug({ event: 'heartbeat' }, 'Sent the heartbeat.');
    else if (failure !== this.#lastFailure)
      log.warn({ event: 'heartbeat-failed' }, `The heartbeat failed: ${failure}.`);

    this.#lastFailure = failure;
  }
}
