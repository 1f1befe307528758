/**
 * Holds the cluster's Lease until the run ends. The Lease is acquired before the first change, or else as soon as the cluster accepts writes. Step
 * traits determine when it is needed; operations and steps do not request it.
 */
import { BusyError } from '../../../base/errors.ts';
import { monotonic, sleep, type Clock } from '../../../base/system.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { LeaseAttempt, LeaseLock } from '../../../kubernetes/lease-lock.ts';
import { etcdAlarms } from '../../../observe/facts/node-state.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { countsTowardDisruptionLimit } from '../plan/invariants.ts';
import { isRepair, clusterAcceptsWrites } from '../step/repairs.ts';
import { onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export interface RunLeaseDeps {
  readonly cluster: string;
  readonly clock: Clock;
  readonly lock: Pick<LeaseLock, 'take' | 'release' | 'holder' | 'latest' | 'overrideNext'>;
  /** Points the lock at an API server that answers, if there is one. */
  readonly findServer?: (signal: AbortSignal) => Promise<void>;
  /** Runs once the Lease is held, before any step. */
  readonly onHeld?: (signal: AbortSignal) => Promise<void>;
  readonly report: (message: string) => void;
}

export type Acquisition =
  /** `releasedBy`: the holder that finished its work while this run waited. */
  { readonly kind: 'held'; readonly releasedBy?: string } | { readonly kind: 'unwritable'; readonly why: string };

/**
 * This says how long to wait for another holder's Lease to expire: twice the duration of Ichor's own Lease. A longer Lease was written by
 * a person or another program.
 */
const HOLDER_DEADLINE_MS = 60_000;
/** An API server that answers gets this long to accept the Lease. */
const WRITE_DEADLINE_MS = 10_000;
const PAUSE_MS = 2_000;

export function needsLease(step: Step): boolean {
  return !onlyWaits(step) && traitsOf(step).helpsLeaseHolder !== true;
}

/** Explains why no Lease can be written. The result is undefined if one can. */
export function whyNoLease(observation: Observation): string | undefined {
  const [alarm] = etcdAlarms(observation);
  if (alarm !== undefined) return `etcd has the alarm ${alarm}`;
  return observation.kubernetes.kind === 'read' ? undefined : 'the Kubernetes API does not answer';
}

export class RunLease {
  readonly #deps: RunLeaseDeps;
  #isWanted = false;
  /** When this run began to wait for another holder. */
  #waitingSince: number | undefined;
  /** Steps that run in parallel share one attempt. */
  #retry: { readonly at: number; readonly attempt: Promise<unknown> } | undefined;

  constructor(deps: RunLeaseDeps) {
    this.#deps = deps;
  }

  /** This run's display name. */
  get holder(): string {
    return this.#deps.lock.holder;
  }

  get isHeld(): boolean {
    return this.#deps.lock.latest?.kind === 'held';
  }

  /** Waits until a killed run's Lease has expired. Rejects with a BusyError if the holder is alive, or at the deadline. */
  async acquire(observation: Observation, signal: AbortSignal): Promise<Acquisition> {
    const { clock, cluster, report } = this.#deps;
    this.#isWanted = true;
    const why = whyNoLease(observation);
    if (why !== undefined) return { kind: 'unwritable', why };

    let other: { readonly holder: string; readonly expiresAt: number } | undefined;
    for (let answeredAt = monotonic(clock); ; await sleep(clock, PAUSE_MS, signal)) {
      const attempt = await this.#takeAtAnyServer(signal);
      const now = monotonic(clock);
      if (attempt.kind === 'held') {
        await this.#deps.onHeld?.(signal);
        return { kind: 'held', releasedBy: other !== undefined && now < other.expiresAt ? other.holder : undefined };
      }

      if (attempt.kind === 'taken') {
        const waitingFor = this.#awaitHolder(attempt);
        if (other === undefined) report(`waiting for ${waitingFor}`);
        other = { holder: visibleText(attempt.holder), expiresAt: now + attempt.freeInMs };
        answeredAt = now;
      } else if (now - answeredAt >= WRITE_DEADLINE_MS) {
        if (other === undefined) return { kind: 'unwritable', why: `Ichor could not acquire it (${attempt.why})` };
        // That holder may have taken the API server down, so silence does not free its Lease.
        throw new BusyError(`${cluster} is locked by ${other.holder}, and the API server has stopped answering`, {
          hint: 'That run may be restarting it. Wait for that run to finish, then try again.',
        });
      }
    }
  }

  /** Called with each observation. It acquires the Lease once a new, repaired or restored cluster accepts writes. */
  async follow(observation: Observation, signal: AbortSignal): Promise<void> {
    const { clock, lock } = this.#deps;
    if (!this.#isWanted || lock.latest?.kind === 'held' || !clusterAcceptsWrites(observation)) return;
    const now = monotonic(clock);
    if (this.#retry === undefined || now - this.#retry.at >= PAUSE_MS)
      this.#retry = { at: now, attempt: this.#take(signal) };
    await this.#retry.attempt;
  }

  /** Returns a wait reason, or undefined if the step may act. Rejects like `acquire`. */
  async admit(step: Step, observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    if (!needsLease(step)) return undefined;

    // Recheck the Lease before disruptions and cleanups. This computer may have lost the Lease while suspended, and such steps would harm the
    // new holder's work.
    const isCritical = countsTowardDisruptionLimit(step, observation) || traitsOf(step).cleansUp === true;
    if (!isCritical && this.#deps.lock.latest?.kind !== 'taken') return undefined;

    const attempt = await this.#take(signal);
    if (attempt.kind === 'taken') return this.#awaitHolder(attempt);

    // A repair proceeds without the Lease, since writing the Lease may depend on the repair.
    if (attempt.kind === 'held' || !isCritical || isRepair(step)) return undefined;

    return `the Kubernetes API, to check that no other run is taking nodes down (${attempt.why})`;
  }

  /** Called right before a step acts. */
  async prepareFor(step: Step): Promise<void> {
    const { endsApi, startsEtcd } = traitsOf(step);
    // The restored backup contains a stale Lease, whose holder is gone.
    if (startsEtcd === 'restored') this.#deps.lock.overrideNext();
    if (endsApi === true) await this.release();
  }

  release(): Promise<void> {
    [this.#isWanted, this.#waitingSince, this.#retry] = [false, undefined, undefined];
    return this.#deps.lock.release();
  }

  /** Acquires the Lease at any API server, since the one that answered the plan may be on the node that the Lease's holder is taking down. */
  async #takeAtAnyServer(signal: AbortSignal): Promise<LeaseAttempt> {
    const attempt = await this.#take(signal);
    if (attempt.kind !== 'unread') return attempt;
    await this.#deps.findServer?.(signal);
    return this.#take(signal);
  }

  async #take(signal: AbortSignal): Promise<LeaseAttempt> {
    const attempt = await this.#deps.lock.take(signal);
    if (attempt.kind === 'held') this.#waitingSince = undefined;
    return attempt;
  }

  /** Returns the wait reason, or throws if waiting is pointless. */
  #awaitHolder(attempt: LeaseAttempt & { readonly kind: 'taken' }): string {
    const { clock, cluster } = this.#deps;
    // Sanitise the name, since any program may have written it.
    const holder = visibleText(attempt.holder);
    if (attempt.isAlive)
      throw new BusyError(`${cluster} is being changed by ${holder}`, {
        hint: 'Wait for that run, or stop it on its computer. Then run this again. `kubectl -n kube-system get lease ichor` shows who is changing the cluster.',
      });

    this.#waitingSince ??= monotonic(clock);
    const seconds = HOLDER_DEADLINE_MS / 1000;
    if (monotonic(clock) - this.#waitingSince < HOLDER_DEADLINE_MS)
      return `${holder} to answer, or its Lease to expire (at most ${seconds} s)`;

    throw new BusyError(`${cluster} is locked by ${holder}, whose Lease did not expire within ${seconds} s`, {
      hint: 'If that holder is gone, run `kubectl -n kube-system delete lease ichor`. Then run this again.',
    });
  }
}
