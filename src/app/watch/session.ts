/** Polls one cluster. Secrets are opened and configs rendered once, and connections stay open between polls. */
import pLimit from 'p-limit';
import { backupsIn, newestFirst, type ListedBackup } from '../../backup/names.ts';
import type { BackupPlace } from '../../backup/places/port.ts';
import { messageOf } from '../../base/errors.ts';
import { monotonic } from '../../base/system.ts';
import { read, unread, valueOf, type Fact, type Observation } from '../../observe/facts/observation.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { localFolder, openPlace, defaultBackupLocation } from '../backups/backup-places.ts';
import { bundleExpiries, clientExpiries, expiriesOfNode } from '../credentials/certificates.ts';
import type { Host } from '../environment/host.ts';
import { openLifecycle } from '../runs/session.ts';
import type { Environment } from '../environment/environment.ts';
import type { RunFinder } from './active-run.ts';
import { runWithTimeLimit } from './bounded.ts';
import type { PollResult } from './state.ts';
import type { Expiry } from '../../health/expiry.ts';
import { listApplications } from '../../lifecycle/add-ons/index.ts';

/** The context for querying a cluster outside a poll. The bundle is secret. */
export interface OpenedClusterContext {
  readonly host: Host;
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly environment: Environment;
}

/** Reopen the session after half the lifetime of its credentials. */
const RENEW_MS = 12 * 3_600_000;
/** Interval for rereading certificates. The shortest-lived one lasts a day, and counts as expiring in its last 2.4 hours. */
const CERTIFICATES_MS = 15 * 60_000;
const LIST_TIMEOUT_MS = 20_000;
const PARALLEL = 32;

export class WatchSession {
  readonly #opened: OpenedClusterContext;
  readonly #runs: RunFinder;
  readonly #nodeExpiries = new Map<string, { at: number; boot: string | undefined; expiries: readonly Expiry[] }>();
  #localExpiries: { readonly at: number; readonly expiries: readonly Expiry[] } | undefined;
  #places: readonly BackupPlace[] | undefined;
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
    const listing = this.#backups(signal);
    const status = await lifecycle.status(signal, {
      findRun: (seen) => this.#runs.find({ lifecycle, ...seen }, signal),
      readUpkeep: async (observation) => ({
        certificates: await this.#certificates(lifecycle, observation, signal),
        backups: await listing,
      }),
    });
    const { run, certificates = [] } = status.evidence;
    const seen = { ...status, inventory: identify(cluster, status.observation), backups: await listing };
    const applications = await listApplications(lifecycle.sessions.kubernetes(), status.observation, signal);
    const tookMs = monotonic(environment.clock) - timerStart;

    return { startedAt, tookMs, spec: cluster, ...seen, certificates, applications, run };
  }

  /** Closes the connections. The next poll reconnects. */
  close(): void {
    this.#activeLifecycle?.lifecycle.then((lifecycle) => lifecycle.close()).catch(() => undefined);
    this.#activeLifecycle = undefined;
  }

  async #backups(outer: AbortSignal): Promise<Fact<readonly ListedBackup[]>> {
    const { host, cluster, environment } = this.#opened;
    const names = [...new Set([defaultBackupLocation(cluster, environment), localFolder(cluster, environment)])];
    const bound = { clock: environment.clock, ms: LIST_TIMEOUT_MS, signal: outer, what: 'listing the backups' };

    try {
      return await runWithTimeLimit(bound, async () => {
        this.#places ??= await Promise.all(names.map((name) => openPlace(host, name, cluster)));
        const lists = await Promise.all(this.#places.map((place) => backupsIn(place, cluster.name)));
        return read(lists.flat().toSorted(newestFirst), names.join(', '));
      });
    } catch (reason) {
      // Reopen the backup stores next time, in case their credentials changed.
      this.#places = undefined;
      return unread(messageOf(reason));
    }
  }

  /** Reads certificate expiry dates. An unreachable node keeps its last known values. */
  async #certificates(lifecycle: Lifecycle, observation: Observation, signal: AbortSignal): Promise<readonly Expiry[]> {
    const { host, cluster, environment } = this.#opened;
    const at = monotonic(environment.clock);

    if (this.#localExpiries === undefined || at - this.#localExpiries.at >= CERTIFICATES_MS) {
      const ofClients = await clientExpiries(host, this.#opened, observation.bundle).catch(() => []);
      this.#localExpiries = { at, expiries: [...bundleExpiries(this.#opened), ...ofClients] };
    }

    const limiter = pLimit(PARALLEL);
    const seen = new Map(observation.nodes.map((one) => [one.node, one]));
    const readings = cluster.nodes.flatMap((node) => {
      const now = seen.get(node.name);
      const before = this.#nodeExpiries.get(node.name);
      if (now?.reached.kind !== 'secure') return [];

      const boot = valueOf(now.facts.bootId);
      if (before !== undefined && before.boot === boot && at - before.at < CERTIFICATES_MS) return [];

      return limiter(async () => {
        const session = await lifecycle.sessions.talos(node.name, signal);
        const options = { now: environment.clock.now(), signal };
        const expiries = session && (await expiriesOfNode(node, session, options).catch(() => undefined));
        if (expiries !== undefined) this.#nodeExpiries.set(node.name, { at, boot, expiries });
      });
    });
    await Promise.all(readings);

    return [
      ...this.#localExpiries.expiries,
      ...cluster.nodes.flatMap(({ name }) => this.#nodeExpiries.get(name)?.expiries ?? []),
    ];
  }
}
