/**
 * Puts a pod probe between a plan's repairs, its canary or the first node of a role, and the changes that follow them. Others come before an
 * edit of Talos's manifests, an upgrade of Kubernetes, an add-on that follows new values of the CNI, and the rest of an earlier run's
 * rollout. The planner's order stays.
 */
import { ancestorsOf } from '../plan/disruption-order.ts';
import { isRepair } from '../step/repairs.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { changesCniValues, revertMethodOf } from '../step/revert-method.ts';

export type MakeProbe = (args: ProbeArguments, waitsFor: Texts) => Step;

export interface Rollout {
  /** The steps that may break traffic. */
  readonly risky: readonly Step[];
  readonly canary: string | undefined;
  /** The keys of the changes that the canary already has, and that no probe has passed. */
  readonly unproven: Texts;
  /** The first node of each role that gets a change. */
  readonly firstNodes: Texts;
  /** The nodes that got the step's edit from an earlier run, which has not seen it pass. */
  readonly holdersOf: (step: Step) => Texts;
}

/** Makes each risky step wait for a probe of the repairs and the canary's changes before it. Adds a probe only where no earlier one covers them. */
export function withInterimProbes(steps: readonly Step[], rollout: Rollout, makeProbe: MakeProbe): readonly Step[] {
  const ancestors = ancestorsOf(steps);
  const coverage = new ProbeCoverage(rollout.unproven);
  const ordered: Step[] = [];
  let lastProbe: Texts = [];

  for (const [index, step] of steps.entries()) {
    const before = steps.slice(0, index);
    const proof = proofNeededBy(step, rollout, { before, ancestorIds: ancestors.get(step.id) });
    if (proof === undefined) {
      ordered.push(step);
      continue;
    }

    const missingProbe = coverage.cover(proof, momentBefore(step, proof));
    if (missingProbe !== undefined) {
      const isMidway = missingProbe.when !== 'repair' && missingProbe.when !== 'canary';
      const rest = steps
        .slice(index)
        .filter((later) => missingProbe.when !== 'cni' || traitsOf(later).addon === undefined);
      const skipsTraffic = isMidway && rest.some((later) => completesTraffic(later, before));
      const waitsFor = [...step.waitsFor, ...proof.firstSteps.map(({ id }) => id), ...lastProbe];
      const probe = makeProbe({ ...missingProbe, ...(skipsTraffic && { skipsTraffic }) }, [...new Set(waitsFor)]);
      ordered.push(probe);
      lastProbe = [probe.id];
    }

    ordered.push({ ...step, waitsFor: [...step.waitsFor, ...lastProbe] });
  }

  return ordered;
}

type Moment = Extract<ProbeArguments['when'], 'first' | 'cni' | 'resume' | 'manifests' | 'upgrade'>;

function momentBefore(step: Step, { holders, firstSteps }: Proof): Moment {
  if (firstSteps.some(changesCniValues)) return 'cni';
  if (upgradesKubernetes(step)) return 'upgrade';
  if (holders.length > 0) return 'resume';

  return editsManifests(step) ? 'manifests' : 'first';
}

/**
 * True for a step that the `earlier` changes may need before traffic works again: an add-on, new DNS pods, a node's network, or the sync of
 * manifests that they have edited.
 */
export function completesTraffic(step: Step, earlier: readonly Step[]): boolean {
  const { addon, syncsManifests, completesEdit } = traitsOf(step);
  if (syncsManifests === true) return earlier.some(editsManifests);

  return addon !== undefined || completesEdit === true || step.impact === 'network';
}

function editsManifests(step: Step): boolean {
  return isRolledOut(step) && traitsOf(step).precedesManifests === true;
}

function upgradesKubernetes(step: Step): boolean {
  return traitsOf(step).upgrades === 'kubernetes';
}

/** True for a step that brings a running node a new config or a new Talos. Kubernetes' upgrade goes by components, and is tested after each minor. */
export function isRolledOut(step: Step): boolean {
  const { upgrades, completesEdit, followsBoot } = traitsOf(step);
  const isChange =
    revertMethodOf(step).kind === 'config' ||
    completesEdit === true ||
    (upgrades !== undefined && upgrades !== 'kubernetes');

  return isChange && step.node !== undefined && followsBoot !== true && !isRepair(step);
}

/** Says what a probe must have tested before a step may run. */
interface Proof {
  /** The repairs that precede the step. */
  readonly repairs: readonly Step[];
  /** A step that is itself a repair does not wait for a probe of other repairs. */
  readonly awaitsRepairs: boolean;
  /** The canary's steps that precede the step. Only a step on another node has any. */
  readonly canarySteps: readonly Step[];
  /** The changes that `stepsToTestFirst` names. */
  readonly firstSteps: readonly Step[];
  /** True if the step gives another node a change that the canary got in an earlier run, and that no probe has passed. */
  readonly spreadsUnproven: boolean;
  /** The nodes on which an earlier run's edit must pass before the step spreads it. */
  readonly holders: Texts;
}

const NO_PROOF: Proof = {
  repairs: [],
  awaitsRepairs: false,
  canarySteps: [],
  firstSteps: [],
  spreadsUnproven: false,
  holders: [],
};

/** Returns undefined if the step waits for no probe. */
function proofNeededBy(
  step: Step,
  { risky, canary, unproven, firstNodes, holdersOf }: Rollout,
  {
    before,
    ancestorIds = new Set(),
  }: { readonly before: readonly Step[]; readonly ancestorIds: ReadonlySet<string> | undefined },
): Proof | undefined {
  const earlier = risky.filter(({ id }) => ancestorIds.has(id));

  // On a broken pod network, a later add-on would wait until its deadline, and the values would never be tested.
  const cniSteps = traitsOf(step).addon === undefined ? [] : earlier.filter(changesCniValues);
  if (!risky.includes(step) && !editsManifests(step))
    return cniSteps.length === 0 ? undefined : { ...NO_PROOF, firstSteps: cniSteps };

  const repairs = earlier.filter(isRepair);
  const awaitsRepairs = !isRepair(step) && repairs.length > 0;

  const followsCanary = canary !== undefined && step.node !== undefined && step.node !== canary;
  const canarySteps = followsCanary ? earlier.filter(({ node }) => node === canary) : [];
  const spreadsUnproven = followsCanary && !isRepair(step) && changeKeys(step).some((key) => unproven.includes(key));

  // A later step of such a node may be its correction, which a failed test must not block.
  const holders = holdersOf(step).filter((holder) =>
    risky.every((other) => other.node !== holder || before.includes(other)),
  );

  const rolledOut = before.filter((other) => risky.includes(other) && isRolledOut(other));
  const firstSteps = [...stepsToTestFirst(step, rolledOut, [...firstNodes, ...holders]), ...cniSteps];

  const mustWait = awaitsRepairs || canarySteps.length + firstSteps.length + holders.length > 0 || spreadsUnproven;
  return mustWait ? { repairs, awaitsRepairs, canarySteps, firstSteps, spreadsUnproven, holders } : undefined;
}

/**
 * A rollout waits for a test of the first nodes, other than its own. An upgrade of Kubernetes and an edit of the manifests cannot be reverted,
 * so they wait for a test of all earlier changes.
 */
function stepsToTestFirst(step: Step, earlier: readonly Step[], firstNodes: Texts): readonly Step[] {
  if (upgradesKubernetes(step)) return earlier;
  if (editsManifests(step)) return earlier.filter((other) => !editsManifests(other));
  if (!isRolledOut(step)) return [];

  return earlier.filter(({ node = '' }) => node !== step.node && firstNodes.includes(node));
}

/** Remembers what the probes that are planned so far will have tested. */
class ProbeCoverage {
  readonly #repairs = new Set<Step>();
  readonly #canarySteps = new Set<Step>();
  readonly #firstSteps = new Set<Step>();
  readonly #holders = new Set<string>();
  /** The keys of the canary's changes from earlier runs. The first probe of the canary tests them all. */
  #unproven: Texts;

  constructor(unproven: Texts) {
    this.#unproven = unproven;
  }

  /** Returns the arguments of the probe that `proof` still lacks, if any, and counts that probe as planned. `moment` names a probe of `firstSteps` alone. */
  cover(
    { repairs, awaitsRepairs, canarySteps, firstSteps, spreadsUnproven, holders }: Proof,
    moment: Moment,
  ): ProbeArguments | undefined {
    const testsRepair = awaitsRepairs && repairs.some((step) => !this.#repairs.has(step));
    const testsCanary =
      canarySteps.some((step) => !this.#canarySteps.has(step)) || (spreadsUnproven && this.#unproven.length > 0);
    const testsFirst = firstSteps.some((step) => !this.#firstSteps.has(step));
    const testsHolders = holders.some((node) => !this.#holders.has(node));
    if (!testsRepair && !testsCanary && !testsFirst && !testsHolders) return undefined;

    for (const step of repairs) this.#repairs.add(step);
    for (const step of firstSteps) this.#firstSteps.add(step);
    for (const node of holders) this.#holders.add(node);

    const held = testsHolders ? { holders } : {};
    const when = moment === 'resume' && !testsHolders ? 'first' : moment;
    if (!testsCanary) return { when: testsRepair ? 'repair' : when, ...held };

    const releases = [...new Set([...this.#unproven, ...canarySteps.flatMap(changeKeys)])];
    for (const step of canarySteps) this.#canarySteps.add(step);
    this.#unproven = [];

    return { when: 'canary', releases, ...held };
  }
}

/** Names what a step changes, alike on every node: the digests of its settings, or its id without the node. */
export function changeKeys(step: Step): Texts {
  const { sends = [], upgrades } = traitsOf(step);
  const work = step.id.replace(`/${step.node ?? ''}`, '');
  return sends.length > 0 && upgrades === undefined ? sends : [...sends, work];
}
