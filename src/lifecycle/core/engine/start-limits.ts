/** Holds a step back while it would violate an invariant, and refuses it if no wait ends the violation. */
import { monotonic } from '../../../base/system.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { startViolations } from './start-violations.ts';
import { createError } from './step-errors.ts';
import { createWait, turnWait, type Wait } from './step-wait.ts';

/** How long quorum is rechecked before the step is refused, since a member with a lost or late response counts as down. */
const QUORUM_RECHECK_MS = 20_000;

type StartingStep = Parameters<typeof startViolations>[0];

export class StartLimits {
  readonly #starting: StartingStep;
  readonly #title: string;
  #quorumFailingSince: number | undefined;

  constructor(starting: StartingStep, title: string) {
    this.#starting = starting;
    this.#title = title;
  }

  /** Returns undefined if the step may act now. Throws if a violation is permanent. */
  whyNotNow(observation: Observation): Wait | undefined {
    const violations = startViolations(this.#starting, observation);
    const permanent = violations.find(({ invariant }) => invariant !== 'max-unavailable');
    const now = monotonic(this.#starting.engine.clock);

    this.#quorumFailingSince =
      permanent?.invariant.startsWith('quorum') === true ? (this.#quorumFailingSince ?? now) : undefined;
    if (permanent && this.#quorumFailingSince !== undefined && now - this.#quorumFailingSince < QUORUM_RECHECK_MS)
      return createWait(`etcd to tolerate losing a member: ${permanent.message}`, permanent.hint);
    if (permanent) throw createError('refused', `${this.#title}: ${permanent.message}`, permanent.hint);

    const [limit] = violations;
    return limit && turnWait(limit);
  }
}
