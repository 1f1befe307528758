/**
 * Delivers one cluster's alerts to the webhooks. The store records what each receiver last got, and only the difference is sent. So nothing
 * queues up during an outage, and nothing is repeated after a restart or takeover.
 */
import { InterruptibleSleep } from '../../app/watch/bounded.ts';
import type { ClusterState, Problem } from '../../app/watch/state.ts';
import { messageOf } from '../../base/errors.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { Records } from '../../store/records.ts';
import type { Log } from '../log.ts';
import { nextAlertState, storedAlerts, without, type Alerts, type AlertState } from './alert.ts';
import { RESEND_MS, type AppliedRevision } from './formats.ts';
import type { Webhook } from './webhook.ts';
import type { Host } from '../../app/environment/host.ts';

export interface AlertOptions extends Pick<Host, 'redactor'> {
  readonly clock: Clock;
  /** Real time, as the receivers see it. */
  readonly wallTime: () => number;
  readonly records: Records;
  readonly webhooks: readonly Webhook[];
  /** How long a problem lasts before it fires. */
  readonly afterMs: number;
  readonly log: Log;
  readonly onAttempt: (webhook: string, isDelivered: boolean) => void;
}

const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 5 * 60_000;

export class ClusterAlerts {
  readonly #options: AlertOptions;
  readonly #cluster: string;
  readonly #stop = new AbortController();
  readonly #sleepers: InterruptibleSleep[] = [];
  readonly #loaded: Promise<readonly Alerts[]>;
  #alertState: AlertState = { pending: new Map(), firing: new Map() };
  #isRemoved = false;
  /** Pending "applied" notifications, per webhook. */
  readonly #applied = new Map<Webhook, AppliedRevision>();
  /** The webhooks that have something to get, and whose last request has failed. */
  readonly #failing = new Set<Webhook>();
  #apply: ClusterState['apply'];
  /** Resolves after `stop`, or once a removed cluster's last notifications are sent. */
  readonly ended: Promise<unknown>;

  constructor(options: AlertOptions, cluster: string) {
    this.#options = options;
    this.#cluster = cluster;
    this.#loaded = Promise.all(options.webhooks.map((webhook) => this.#load(webhook))).then((delivered) => {
      this.#alertState = { pending: new Map(), firing: new Map(delivered.flatMap((alerts) => [...alerts])) };
      return delivered;
    });
    this.ended = this.#loaded.then((delivered) =>
      Promise.all(options.webhooks.map((webhook, index) => this.#deliver(webhook, delivered[index] ?? new Map()))),
    );
  }

  get isDelivering(): boolean {
    return this.#failing.size === 0;
  }

  update(state: ClusterState, problems: readonly Problem[]): void {
    const { apply } = state;
    if (apply?.hasRun === true && this.#apply?.hasRun !== true)
      for (const webhook of this.#options.webhooks.filter(({ kind }) => kind !== 'alertmanager'))
        this.#applied.set(webhook, { revision: apply.revision, summary: apply.message });

    this.#apply = apply;
    const input = { state, problems, now: this.#options.clock.now(), afterMs: this.#options.afterMs };
    void this.#loaded.then(() => this.#setAlertState(nextAlertState(this.#alertState, input)));
  }

  /** Tells the receivers that the cluster is no longer watched, and ends. Alertmanager can only be told that the alerts are over. */
  remove(): void {
    void this.#loaded.then(() => {
      this.#isRemoved = true;
      this.#setAlertState({ pending: new Map(), firing: new Map() });
    });
  }

  /** Stops without resolving alerts, since the next watcher takes them over. A request in flight is completed and recorded. */
  stop(): void {
    this.#stop.abort();
  }

  #setAlertState(alertState: AlertState): void {
    const { log } = this.#options;
    const before = this.#alertState.firing;
    const cluster = this.#cluster;
    this.#alertState = alertState;
    for (const { name, summary, since: _, ...more } of without(alertState.firing, before))
      log.warn({ event: 'alert-firing', cluster, alert: name, ...more }, summary);
    for (const { name, summary, node, subject } of this.#isRemoved ? [] : without(before, alertState.firing))
      log.info({ event: 'alert-resolved', cluster, alert: name, node, subject }, `Resolved: ${summary}`);
    for (const sleeper of this.#sleepers) sleeper.wake();
  }

  async #deliver(webhook: Webhook, first: Alerts): Promise<void> {
    const { clock, wallTime, log, onAttempt } = this.#options;
    const sleeper = new InterruptibleSleep();
    const cluster = this.#cluster;
    const { signal } = this.#stop;
    this.#sleepers.push(sleeper);
    let delivered = first;
    let sentAt = -Infinity;
    let failures = 0;

    while (!signal.aborted) {
      const { firing } = this.#alertState;
      const isRemoved = this.#isRemoved;
      const started = without(firing, delivered);
      const resolved = without(delivered, firing);
      const applied = this.#applied.get(webhook);
      const isChange =
        started.length + resolved.length > 0 || applied !== undefined || (isRemoved && webhook.kind !== 'alertmanager');
      const resendInMs =
        webhook.kind === 'alertmanager' && firing.size > 0 ? sentAt + RESEND_MS - monotonic(clock) : Infinity;
      if (!isChange && resendInMs > 0) {
        this.#failing.delete(webhook);
        if (isRemoved) return;
        await sleeper.wait(clock, Math.min(resendInMs, MAX_RETRY_MS), signal);
        continue;
      }

      const refusal = await webhook.send({
        cluster,
        started,
        resolved,
        applied,
        isRemoved,
        firing: [...firing.values()],
        now: wallTime(),
      });
      onAttempt(webhook.name, refusal === undefined);
      if (refusal === undefined) {
        this.#failing.delete(webhook);
        [delivered, sentAt, failures] = [firing, monotonic(clock), 0];
        if (this.#applied.get(webhook) === applied) this.#applied.delete(webhook);
        if (isChange) await this.#save(webhook, delivered);
        if (isRemoved) return;
        continue;
      }

      const maxDelayMs = webhook.kind === 'alertmanager' ? RESEND_MS : MAX_RETRY_MS;
      const requestedDelayMs = Math.min(refusal.retryAfterMs ?? 0, 3_600_000);
      const retryInMs = Math.max(Math.min(FIRST_RETRY_MS * 2 ** failures, maxDelayMs), requestedDelayMs);
      failures += 1;
      this.#failing.add(webhook);
      const logFields = { event: 'webhook-failed', cluster, webhook: webhook.name, retryInMs };
      log.warn(logFields, `The ${webhook.name} webhook failed: ${refusal.why}.`);
      await sleep(clock, retryInMs, signal).catch(() => undefined);
    }
  }

  /** Returns no alerts if the store is unreachable, since a duplicate alert is better than a lost one. */
  async #load({ id }: Webhook): Promise<Alerts> {
    return storedAlerts(
      await this.#options.records.read(this.#cluster, `webhook-${id}`).catch((reason) => this.#warn(reason)),
    );
  }

  async #save({ id }: Webhook, delivered: Alerts): Promise<void> {
    await this.#options.records
      .update(this.#cluster, `webhook-${id}`, () => (delivered.size === 0 ? undefined : [...delivered.values()]))
      .catch((reason) => this.#warn(reason));
  }

  #warn(reason: unknown): void {
    const text = `A restart may repeat alerts, because Ichor cannot save its state: ${messageOf(reason)}`;
    this.#options.log.warn({ event: 'store-failed', cluster: this.#cluster }, text);
  }
}
