/** Says what a wipe means to the gates. */
import { REPLICA_GATE } from '../../../health/longhorn/plan-findings.ts';
import { skippedGates, type Confirmed } from '../consent/consent.ts';
import { traitsOf } from './step-kind.ts';
import type { Step } from './step.ts';

/** `runner/replica-wipes.ts` adds these arguments to a step of any kind. */
export type WipeMarks = {
  /** The step wipes a disk of replicated storage, in a cluster that goes on. */
  wipesReplicas?: boolean;
  /** It is part of a rolling change, and waits until the storage can lose the disk. */
  awaitsReplicas?: boolean;
  /** Every disk that it stops is broken already. */
  wipesBrokenDisk?: boolean;
};

export function wipeMarksOf({ args }: Step): Required<WipeMarks> {
  const has = (mark: keyof WipeMarks): boolean => args[mark] === true;
  return {
    wipesReplicas: has('wipesReplicas'),
    awaitsReplicas: has('awaitsReplicas'),
    wipesBrokenDisk: has('wipesBrokenDisk'),
  };
}

export function isWipe(step: Step): boolean {
  const { wipes, erasesEphemeral } = traitsOf(step);
  return wipes !== undefined || erasesEphemeral === true;
}

/** Returns the test of which storage gates a step skips. A broken disk keeps replicated volumes degraded, so its own wipe does not wait for them. */
export function storageSkippedBefore(step: Step, confirmed: Confirmed): (gate: string) => boolean {
  return (gate) => skippedGates(confirmed)(gate) || (gate === REPLICA_GATE && wipeMarksOf(step).wipesBrokenDisk);
}

/** Adds how to skip a closed gate, unless a wipe is still to come: the consent holds for the whole run, and could cost the last replica. */
export function withSkipOffer(why: string, { precedesWipe }: { readonly precedesWipe?: boolean }): string {
  return precedesWipe === true ? why : `${why} (\`--confirm skip:gates\` does not wait for that)`;
}
