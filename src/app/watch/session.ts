/** Polls one cluster. Secrets are opened and configs rendered once, and connections stay open between polls. */
import { monotonic } from '../../base/system.ts';
import type { UpkeepCache } from '../../health/gather/basic.ts';
import { listApplications } from '../../lifecycle/add-ons/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { unread } from '../../observe/facts/observation.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { openLifecycle } from '../runs/session.ts';
import type { RunFinder } from './active-run.ts';
import type { PollResult } from './state.ts';

/** The context for querying a cluster outside a poll. The bundle is secret. */
export interface OpenedClusterContext {
  readonly host: Host;
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly environment: Environment;
}

/** Reopen the session after half the lifetime of its credentials. */
const RENEW_MS = 12 * 3_600_000;

export class WatchSession {
  readonly #opened: OpenedClusterContext;
  readonly #runs: RunFinder;
  readonly #cache: UpkeepCache = { nodes: new Map() };
  #activeLifecycle: { readonly lifecycle: Promise<Lifecycle>; readonly at: number } | undefined;

  constructor(opened: OpenedClusterContext, runs: RunFinder) {
    this.#opened = opened;
    this.#runs = runs;
  }

  get opened(): OpenedClusterContext {
    return this.#opened;
  }

  /** Rejects if the configs cannot be rendered. */
  async open(): Promise<Lifecycle> {
    const { host, ...request } = this.#opened;
    const at = request.environment.clock.now();

    // Certificate validity follows the wall clock, which can jump in either direction.
    if (this.#activeLifecycle !== undefined && Math.abs(at - this.#activeLifecycle.at) >= RENEW_MS) this.close();
    this.#activeLifecycle ??= {
      at,
      lifecycle: openLifecycle(host, { ...request, command: 'ichor status', isJournaled: false }),
    };

    return this.#activeLifecycle.lifecycle;
  }

  async poll(signal: AbortSignal): Promise<PollResult> {
    const { cluster, environment } = this.#opened;
    const startedAt = environment.clock.now();
    const timerStart = monotonic(environment.clock);
    const lifecycle = await this.open();
    const status = await lifecycle.status(signal, {
      findRun: (seen) => this.#runs.find({ lifecycle, ...seen }, signal),
      upkeep: { isThorough: true, isSummarized: true, cache: this.#cache },
    });
    const { run, certificates = [] } = status.evidence;
    const seen = {
      ...status,
      inventory: identify(cluster, status.observation),
      backups: status.backups ?? unread('the cluster has no secrets yet'),
    };
    const applications = await listApplications(lifecycle.sessions.kubernetes(), status.observation, signal);
    const tookMs = monotonic(environment.clock) - timerStart;

    return { startedAt, tookMs, spec: cluster, ...seen, certificates, applications, run };
  }

  /** Closes the connections. The next poll reconnects. */
  close(): void {
    this.#activeLifecycle?.lifecycle.then((lifecycle) => lifecycle.close()).catch(() => undefined);
    this.#activeLifecycle = undefined;
  }
}
