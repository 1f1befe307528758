/** Holds one disruptive step while another controller upgrades the cluster. */
import { activityText } from '../../../kubernetes/version-owners.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { confirmText, type Confirmed } from '../consent/consent.ts';
import { countsTowardDisruptionLimit } from '../plan/invariants.ts';
import { awaitedOwner } from '../plan/version-owners.ts';
import { traitsOf, type Judgement } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** This says how long the other run may stay in one phase on one node. tuppr gives a node 30 minutes by default. */
const PATIENCE_MS = 45 * 60_000;

export class OwnerWait {
  #awaited: string | undefined;

  /** Returns true while the step waits. That does not count towards its deadline, since the other run may have many nodes. */
  get isWaiting(): boolean {
    return this.#awaited !== undefined;
  }

  /** Replaces the judgement of a step that has not acted yet. An upgrade is planned again afterwards, since it may have become a downgrade. */
  judge(step: Step, observation: Observation, confirmed: Confirmed): Judgement | undefined {
    const before = this.#awaited;
    const isUpgrade = traitsOf(step).setsVersion !== undefined;
    const owner = awaitedOwner(step, observation, confirmed);
    if (owner === undefined || !(isUpgrade || countsTowardDisruptionLimit(step, observation))) {
      this.#awaited = undefined;
      return before !== undefined && isUpgrade ? { kind: 'replan', why: `${before} has finished its run` } : undefined;
    }

    this.#awaited = owner.controller;
    const hint = `If that run is stuck, continue with ${confirmText([`skip:gate/${owner.controller}`])}.`;
    return { kind: 'pending', waitingFor: activityText(owner), hint, patienceMs: PATIENCE_MS };
  }
}
