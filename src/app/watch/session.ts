/** Polls one cluster. Secrets are opened and configs rendered once, and connections stay open between polls. */
import { monotonic } from '../../base/system.ts';
import type { UpkeepCache } from '../../health/gather/basic.ts';
import { gatherEvidence } from '../../health/gather/gather.ts';
import type { Assessment } from '../../lifecycle/core/index.ts';
import { listApplications } from '../../lifecycle/add-ons/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { unread } from '../../observe/facts/observation.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { talosNetwork } from '../nodes/access.ts';
import { openLifecycle } from '../runs/session.ts';
import { readRevisions } from './change-log.ts';
import type { ClusterMemory } from './cluster-memory.ts';
import { isDisrupted } from './disruptions.ts';
import type { Examination } from './examiner.ts';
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
  readonly #memory: ClusterMemory;
  readonly #cache: UpkeepCache = { nodes: new Map() };
  #activeLifecycle: { readonly lifecycle: Promise<Lifecycle>; readonly at: number } | undefined;

  constructor(opened: OpenedClusterContext, memory: ClusterMemory) {
    this.#opened = opened;
    this.#memory = memory;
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
    const { sessions } = lifecycle;
    const { runs, shutdowns, changes } = this.#memory;
    const vitals = await this.#memory.vitals();
    let revisions: Awaited<ReturnType<typeof readRevisions>> | undefined;

    const status = await lifecycle.status(signal, {
      findRun: (seen) => runs.find({ lifecycle, ...seen }, signal),
      async addEvidence(basics) {
        const server = basics.kubernetes && sessions.kubernetes()?.objects;
        revisions = await (server && readRevisions(server, signal).catch(() => undefined));

        const { probe } = talosNetwork(environment);
        return vitals.addTo(basics, { sessions, signal, probe, noticeOf: (...boot) => shutdowns.noticeOf(...boot) });
      },
      upkeep: { isThorough: true, isSummarized: true, cache: this.#cache },
    });
    await this.#memory.save(vitals.history, this.#opened.host.redactor);

    const { run, certificates = [] } = status.evidence;
    const rebooting = await this.#followShutdowns(lifecycle, status, signal);
    const isPlanned = isDisrupted({ run, rebooting });
    if (isPlanned) this.#memory.disruptedAt = environment.clock.now();

    const commands = [...new Set([...(await runs.endedSinceLastCall()), ...(run === undefined ? [] : [run.holder])])];
    const recalled = {
      rebooting,
      disruptedAt: this.#memory.disruptedAt,
      changes: changes.next(status.evidence, revisions, commands),
      examination: await this.#examine(lifecycle, status, isPlanned, signal),
    };
    const seen = {
      ...status,
      inventory: identify(cluster, status.observation),
      backups: status.backups ?? unread('the cluster has no secrets yet'),
    };
    const applications = await listApplications(lifecycle.sessions.kubernetes(), status.observation, signal);
    const tookMs = monotonic(environment.clock) - timerStart;

    return { startedAt, tookMs, spec: cluster, ...seen, ...recalled, certificates, applications, run };
  }

  /** Returns the nodes that are rebooting. */
  async #followShutdowns(
    { sessions }: Lifecycle,
    { observation }: Assessment,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { shutdowns } = this.#memory;
    const { history } = await this.#memory.vitals();

    for (const seen of observation.nodes) {
      const session = seen.reached.kind === 'secure' ? await sessions.talos(seen.node, signal, true) : undefined;
      const boot = history.boots[seen.node];
      if (session !== undefined && boot !== undefined) shutdowns.follow(seen, boot.id, session);
    }

    return shutdowns.rebooting();
  }

  #examine({ sessions }: Lifecycle, status: Assessment, isPlanned: boolean, signal: AbortSignal): Promise<Examination> {
    const { host, environment } = this.#opened;
    const options = {
      sessions,
      clock: environment.clock,
      findings: [],
      onSecrets: host.redactor.add,
      skipsFolderSizes: true,
    };

    return this.#memory.examiner.next(status, isPlanned, () => gatherEvidence(status.evidence, options, signal));
  }

  /** Closes the connections. The next poll reconnects. */
  close(): void {
    this.#memory.shutdowns.close();
    this.#activeLifecycle?.lifecycle.then((lifecycle) => lifecycle.close()).catch(() => undefined);
    this.#activeLifecycle = undefined;
  }
}
