/** Detects a run in progress and the nodes that it has taken down, from the cluster's Lease, cordons and journal. */
import { fieldsOf } from '../../base/record.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import type { Condition } from '../../health/condition.ts';
import type { ActiveRun } from '../../health/evidence.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../kubernetes/records.ts';
import { applyConfig } from '../../lifecycle/bring-up/index.ts';
import { isEmpty, traitsOf, type Plan, type RunEvent } from '../../lifecycle/core/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { bindEvent } from '../../lifecycle/subjects.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Journal } from '../../store/journal.ts';

/**
 * A run counts as dead after this much silence. A waiting step reports every ten seconds, but the final health wait can be silent for ten
 * minutes.
 */
const STEP_SILENCE_MS = 2 * 60_000;
const END_SILENCE_MS = 11 * 60_000;
/** Grace period after a node's last step, during which its outage is still attributed to the run. */
const SETTLE_MS = 5 * 60_000;
/** How long the last known Lease is trusted while the API is down. This covers an upgrade of the only control plane. */
const UNREAD_LEASE_MS = 20 * 60_000;

interface PolledCluster {
  readonly lifecycle: Pick<Lifecycle, 'sessions'>;
  readonly observation: Observation;
  readonly plan: Plan;
  readonly conditions: readonly Condition[];
}

export class RunFinder {
  readonly #cluster: string;
  readonly #clock: Clock;
  readonly #journal: Journal;
  #lastLeasedRun: { readonly run: ActiveRun; readonly at: number } | undefined;
  readonly #lastActivity = new Map<string, { readonly time: number; readonly at: number }>();
  #lastRun: ActiveRun | undefined;
  /** Ids of journaled runs that need not be read again. */
  #endedRuns: ReadonlySet<string> = new Set();

  /** Ids of the journaled runs that `endedSinceLastCall` has dealt with. Undefined before its first call. */
  #reportedRuns: ReadonlySet<string> | undefined;

  constructor(cluster: string, clock: Clock, journal: Journal) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#journal = journal;
  }

  async find(
    { lifecycle, observation, plan, conditions }: PolledCluster,
    signal: AbortSignal,
  ): Promise<ActiveRun | undefined> {
    const leased = await this.#byLease(lifecycle, observation, signal);
    const isConverged = isEmpty(plan) && conditions.every(({ state }) => state !== 'failed');
    const before = this.#lastRun;
    this.#lastRun = leased === undefined && isConverged ? undefined : await this.#withJournal(leased);
    // The run may have ended after the observation was taken, so keep it for one more poll.
    return this.#lastRun ?? (isConverged ? undefined : before);
  }

  /** The commands of the journaled runs that have made changes and ended. A run can begin and end between two polls. */
  async endedSinceLastCall(): Promise<readonly string[]> {
    const runs = await this.#journal.runs(this.#cluster).catch(() => undefined);
    if (runs === undefined) return [];

    const before = this.#reportedRuns;
    const reported = new Set(runs.flatMap(({ runId }) => (before?.has(runId) === false ? [] : runId)));
    const commands: string[] = [];
    this.#reportedRuns = reported;

    for (const { runId, startedAt } of runs.filter((one) => !reported.has(one.runId))) {
      const events = (await this.#journal.read(this.#cluster, runId).catch((): readonly unknown[] => [])).filter(
        isEvent,
      );
      const [first] = events;
      const hasEnded = events.some(({ kind }) => kind === 'run-finished');
      const isAbandoned = this.#clock.now() - (events.at(-1)?.time ?? startedAt) > END_SILENCE_MS;
      if (hasEnded || isAbandoned || (first !== undefined && first.kind !== 'run-started')) reported.add(runId);

      if (hasEnded && first?.kind === 'run-started' && events.some(({ kind }) => kind === 'step-started'))
        commands.push(`\`${first.command}\``);
    }

    return commands;
  }

  async #withJournal(leased: ActiveRun | undefined): Promise<ActiveRun | undefined> {
    const journaled = await this.#byJournal().catch(() => undefined);
    if (journaled === undefined || leased === undefined) return journaled ?? leased;
    const cordoned = leased.nodes === 'any' ? [] : leased.nodes;
    const nodes = journaled.nodes === 'any' ? 'any' : [...new Set([...cordoned, ...journaled.nodes])];
    return { ...journaled, holder: leased.holder, nodes };
  }

  async #byLease(lifecycle: PolledCluster['lifecycle'], { kubernetes, nodes }: Observation, signal: AbortSignal) {
    const at = monotonic(this.#clock);
    if (kubernetes.kind === 'unread')
      return this.#lastLeasedRun !== undefined && at - this.#lastLeasedRun.at < UNREAD_LEASE_MS
        ? this.#lastLeasedRun.run
        : undefined;

    const place = { namespace: RECORD_NAMESPACE, name: RECORDS.lease.name };
    const session = lifecycle.sessions.kubernetes();
    const lease = await session?.lease(place, { signal }).catch(() => undefined);
    signal.throwIfAborted();
    const isHeld =
      lease?.holder && this.#msSinceHeartbeat('lease', lease.renewedAt) <= lease.durationMs + STEP_SILENCE_MS;
    const holder = isHeld ? lease.holder : undefined;
    const cordoned = nodes.flatMap(({ node, facts }) =>
      valueOf(facts.kubernetesNode)?.cordonedBy === holder ? node : [],
    );
    this.#lastLeasedRun =
      holder === undefined ? undefined : { at, run: { holder, nodes: cordoned[0] ? cordoned : 'any' } };

    return this.#lastLeasedRun?.run;
  }

  /**
   * Time since a run's last heartbeat, whose timestamp is `time`. Once the timestamp has changed, only the local clock is used, which avoids
   * clock skew.
   */
  #msSinceHeartbeat(source: string, time: number): number {
    const before = this.#lastActivity.get(source);
    const now = monotonic(this.#clock);
    const ageMs = Math.max(0, this.#clock.now() - time);
    const at = before === undefined ? now - ageMs : before.time === time ? before.at : now;
    this.#lastActivity.set(source, { time, at });
    return now - at;
  }

  async #byJournal(): Promise<ActiveRun | undefined> {
    const runs = await this.#journal.runs(this.#cluster);
    const over = new Set(runs.flatMap(({ runId }) => (this.#endedRuns.has(runId) ? runId : [])));
    this.#endedRuns = over;
    for (const runId of over) this.#lastActivity.delete(runId);

    for (const [index, { runId }] of runs.entries()) {
      if (over.has(runId)) continue;

      const events = (await this.#journal.read(this.#cluster, runId)).filter(isEvent).map(bindEvent);
      const last = events.at(-1)?.time ?? 0;
      const run = activeRunFromEvents(events, last + this.#msSinceHeartbeat(runId, last));
      if (run !== undefined) return run;

      // Runs hold an exclusive lock, so if this run executed steps and finished, all earlier runs are over too.
      const hasEnded = events.some(({ kind }) => kind === 'run-finished');
      const ended = hasEnded && events.some(({ kind }) => kind === 'step-started') ? runs.slice(index) : [];
      for (const one of ended) over.add(one.runId);

      // `status` and `plan` also write records, but no `run-started` event.
      if (hasEnded || (events[0] !== undefined && events[0].kind !== 'run-started')) over.add(runId);
    }

    return undefined;
  }
}

function isEvent(record: unknown): record is RunEvent {
  const { kind, time } = fieldsOf(record);
  return typeof kind === 'string' && typeof time === 'number';
}

const STEP_ENDS: ReadonlySet<string> = new Set(['step-done', 'step-skipped', 'step-failed', 'step-replanned']);

/** Derives the active run from its journal events. Undefined if the run has started no step, has finished, or was killed. */
function activeRunFromEvents(events: readonly RunEvent[], now: number): ActiveRun | undefined {
  const started = events.find((event) => event.kind === 'run-started');
  const begun = events.filter(({ kind }) => kind === 'step-started');
  if (started === undefined || begun.length === 0 || events.some(({ kind }) => kind === 'run-finished'))
    return undefined;

  const ended = new Map(events.flatMap(({ kind, step, seq }) => (STEP_ENDS.has(kind) ? [[step, seq]] : [])));
  const isOpen = begun.some(({ step, seq }) => (ended.get(step) ?? 0) < seq);
  if (now - (events.at(-1)?.time ?? 0) > (isOpen ? STEP_SILENCE_MS : END_SILENCE_MS)) return undefined;

  const steps = events.flatMap((one) => (one.kind === 'plan' ? one.plan.steps : []));
  // Ids of steps that cause no outage. Applying a first config counts as an outage, since the node is not up yet.
  const harmless = new Set(
    steps.flatMap((one) =>
      ['none', 'live'].includes(one.impact) && applyConfig.among([one]).length === 0 ? one.id : [],
    ),
  );
  const touched = new Set(begun.flatMap(({ step = '', node }) => (harmless.has(step) ? [] : [node])));
  const isAway = (node: string): boolean =>
    steps.some((one) => one.node === node && !ended.has(one.id)) ||
    now - (events.findLast((one) => one.node === node)?.time ?? 0) < SETTLE_MS;
  const nodes = [...touched].filter((node) => node !== undefined).filter(isAway);

  return {
    holder: `\`${started.command}\``,
    nodes: touched.has(undefined) ? 'any' : nodes,
    isBringUp: plansBringUp(events) || undefined,
  };
}

export function plansBringUp(events: readonly RunEvent[]): boolean {
  return events.some(
    (one) => one.kind === 'plan' && one.plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty'),
  );
}
