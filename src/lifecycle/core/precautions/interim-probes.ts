/** Puts a pod probe between a plan's repairs or its canary, and the changes that follow them. The planner's order stays. */
import { ancestorsOf } from '../plan/disruption-order.ts';
import { isRepair } from '../step/repairs.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import type { ProbeArguments } from './probe-pods.ts';

export type MakeProbe = (args: ProbeArguments, waitsFor: Texts) => Step;

export interface Rollout {
  /** These are the steps that may break traffic. */
  readonly risky: readonly Step[];
  readonly canary: string | undefined;
  /** These are the keys of the changes that the canary already has, and that no probe has passed. */
  readonly unproven: Texts;
}

/** Makes each risky step wait for a probe of the repairs and the canary's changes before it. Adds a probe only where no earlier one covers them. */
export function withInterimProbes(steps: readonly Step[], rollout: Rollout, makeProbe: MakeProbe): readonly Step[] {
  if (rollout.canary === undefined && !rollout.risky.some(isRepair)) return steps;

  const ancestors = ancestorsOf(steps);
  const coverage = new ProbeCoverage(rollout.unproven);
  const ordered: Step[] = [];
  let lastProbe: Texts = [];

  for (const step of steps) {
    const proof = proofNeededBy(step, rollout, ancestors.get(step.id));
    if (proof === undefined) {
      ordered.push(step);
      continue;
    }

    const missingProbe = coverage.cover(proof);
    if (missingProbe !== undefined) {
      const probe = makeProbe(missingProbe, [...step.waitsFor, ...lastProbe]);
      ordered.push(probe);
      lastProbe = [probe.id];
    }

    ordered.push({ ...step, waitsFor: [...step.waitsFor, ...lastProbe] });
  }

  return ordered;
}

/** Says what a probe must have tested before a step may run. */
interface Proof {
  /** These are the repairs that precede the step. */
  readonly repairs: readonly Step[];
  /** A step that is itself a repair does not wait for a probe of other repairs. */
  readonly awaitsRepairs: boolean;
  /** These are the canary's steps that precede the step. Only a step on another node has any. */
  readonly canarySteps: readonly Step[];
  /** This is true if the step gives another node a change that the canary got in an earlier run, and that no probe has passed. */
  readonly spreadsUnproven: boolean;
}

/** Returns undefined if the step waits for no probe. */
function proofNeededBy(
  step: Step,
  { risky, canary, unproven }: Rollout,
  ancestorIds: ReadonlySet<string> = new Set(),
): Proof | undefined {
  if (!risky.includes(step)) return undefined;

  const earlier = risky.filter(({ id }) => ancestorIds.has(id));
  const repairs = earlier.filter(isRepair);
  const awaitsRepairs = !isRepair(step) && repairs.length > 0;

  const followsCanary = canary !== undefined && step.node !== undefined && step.node !== canary;
  const canarySteps = followsCanary ? earlier.filter(({ node }) => node === canary) : [];
  const spreadsUnproven = followsCanary && !isRepair(step) && changeKeys(step).some((key) => unproven.includes(key));

  const mustWait = awaitsRepairs || canarySteps.length > 0 || spreadsUnproven;
  return mustWait ? { repairs, awaitsRepairs, canarySteps, spreadsUnproven } : undefined;
}

/** Remembers what the probes that are planned so far will have tested. */
class ProbeCoverage {
  readonly #repairs = new Set<Step>();
  readonly #canarySteps = new Set<Step>();
  /** These are the keys of the canary's changes from earlier runs. The first probe of the canary tests them all. */
  #unproven: Texts;

  constructor(unproven: Texts) {
    this.#unproven = unproven;
  }

  /** Returns the arguments of the probe that `proof` still lacks, if any, and counts that probe as planned. */
  cover({ repairs, awaitsRepairs, canarySteps, spreadsUnproven }: Proof): ProbeArguments | undefined {
    const testsRepair = awaitsRepairs && repairs.some((step) => !this.#repairs.has(step));
    const testsCanary =
      canarySteps.some((step) => !this.#canarySteps.has(step)) || (spreadsUnproven && this.#unproven.length > 0);
    if (!testsRepair && !testsCanary) return undefined;

    for (const step of repairs) this.#repairs.add(step);
    if (!testsCanary) return { when: 'repair' };

    const releases = [...new Set([...this.#unproven, ...canarySteps.flatMap(changeKeys)])];
    for (const step of canarySteps) this.#canarySteps.add(step);
    this.#unproven = [];

    return { when: 'canary', releases };
  }
}

/** Names what a step changes, alike on every node: the digests of its settings, or its id without the node. */
export function changeKeys(step: Step): Texts {
  const { sends = [], upgrades } = traitsOf(step);
  const work = step.id.replace(`/${step.node ?? ''}`, '');
  return sends.length > 0 && upgrades === undefined ? sends : [...sends, work];
}
