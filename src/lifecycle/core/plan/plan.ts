/** A plan says what would be done, why, how long it takes, and what was seen but is left alone. It is versioned JSON data without secrets. */
import type { Finding } from '../../../spec/finding.ts';
import { criticalPathMs } from '../step/estimates.ts';
import type { Step } from '../step/step.ts';
import type { NodeDifference } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { PlannedConsent } from '../consent/consent.ts';

export interface Plan {
  readonly v: 1;
  readonly cluster: string;
  /** A keyed digest of the rendered configs, which detects changes to the spec or secrets since planning. */
  readonly specDigest: string;
  /** A keyed digest of `limits` and `gates`, which control how steps run. */
  readonly limitsDigest: string;
  /** The time is in milliseconds since the epoch, by the run's clock. */
  readonly createdAt: number;
  /** The steps, in dependency order. */
  readonly steps: readonly Step[];
  /** Nodes whose running config differs from the spec and that are left alone. */
  readonly differences: readonly NodeDifference[];
  /** Steps that wait for a maintenance window. */
  readonly held?: readonly HeldStep[];
  /** The steps that an unattended run skips. The list is absent for other runs. */
  readonly left?: readonly LeftStep[];
  readonly findings: readonly Finding[];
  /** Findings that the file accepts. The list is absent when there are none. */
  readonly accepted?: readonly Finding[];
  /** The required and optional consents. The list is absent if there are none. */
  readonly consents?: readonly PlannedConsent[];
  /**
   * The stages of a multi-stage upgrade. `steps` covers the first stage, and the run then plans the others.
   */
  readonly path?: readonly { readonly part: 'talos' | 'kubernetes'; readonly version: string }[];
  /** The duration of the critical path, assuming unlimited parallelism. */
  readonly estimateMs: number;
}

export interface HeldStep {
  readonly step: Step;
  /** When the window opens, in its own time zone: `Sat 2026-12-26 22:00 Europe/Berlin`. */
  readonly until: string;
}

export interface LeftStep {
  readonly step: Step;
  /** This says who must act. `cluster` means that the step only waits or depends on an unreachable node, which may resolve itself. */
  readonly to: 'person' | 'cluster';
  /** The reason, without a full stop. It is absent if the step merely depends on another skipped step. */
  readonly why?: string;
  /** The `--confirm` values that the step needs. */
  readonly confirm: readonly string[];
}

/** Returns true if a step is certain to fail or be refused, now or when its window opens. */
export function isStopped({ findings }: Plan): boolean {
  return findings.some(({ stops }) => stops !== undefined);
}

/** Returns true if the plan has no steps and no pending differences, as after a successful run. */
export function isEmpty(plan: Plan): boolean {
  if (isStopped(plan)) return false;
  return plan.steps.length === 0 && (plan.held ?? plan.left) === undefined && pendingDifferences(plan).length === 0;
}

export function pendingDifferences({ differences }: Plan): readonly NodeDifference[] {
  return differences.filter(({ isInert, wasFound }) => isInert !== true && wasFound !== true);
}

/** Restricts a plan to the nodes selected with `--node`. The other nodes' steps are not waited for. */
export function subplanForNodes(plan: Plan, names: ReadonlySet<string>): Plan {
  const awaited = new Set(plan.steps.flatMap(({ node = '', waitsFor }) => (names.has(node) ? waitsFor : [])));
  const isSelected = (step: Step): boolean =>
    step.node === undefined || names.has(step.node) || (traitsOf(step).endsEarlierRun === true && awaited.has(step.id));

  // Manifests are synced only once all nodes have the new version (for kube-proxy) and all control planes have the new manifests.
  const isPartial = plan.steps.some((step) => traitsOf(step).precedesManifests === true && !isSelected(step));
  const idle = waitsForOthers(plan.steps, names);
  const steps = withoutSteps(
    plan.steps,
    (step) => isSelected(step) && !idle.includes(step.id) && !(isPartial && traitsOf(step).syncsManifests),
  );

  return {
    ...plan,
    steps,
    consents: plan.consents?.filter(({ node }) => node === undefined || names.has(node)),
    differences: plan.differences.filter((difference) => names.has(difference.node)),
    estimateMs: criticalPathMs(steps),
  };
}

/** Returns the CNI steps that merely wait for joining nodes. The result is empty if any joining node is selected. */
function waitsForOthers(steps: readonly Step[], names: ReadonlySet<string>): readonly string[] {
  const wait = steps.find((step) => traitsOf(step).cni === 'install' && step.impact === 'none');
  const joining = steps.filter(
    (step) => traitsOf(step).milestone === 'joins' && wait?.waitsFor.includes(step.id) === true,
  );
  const isIdle = joining.length > 0 && !joining.some(({ node = '' }) => names.has(node));
  return isIdle ? steps.filter((step) => traitsOf(step).cni !== undefined).map(({ id }) => id) : [];
}

/** Filters steps and preserves their order: the dependents of a dropped step inherit its dependencies. */
export function withoutSteps(steps: readonly Step[], isKept: (step: Step) => boolean): readonly Step[] {
  const before = new Map<string, readonly string[]>();
  const kept: Step[] = [];

  for (const step of steps) {
    const waitsFor = [...new Set(step.waitsFor.flatMap((id) => before.get(id) ?? []))];
    if (isKept(step)) kept.push({ ...step, waitsFor });
    before.set(step.id, isKept(step) ? [step.id] : waitsFor);
  }

  return kept;
}

/** Removes precautions before a plan is trimmed or compared, since they are derived from its other steps. */
export function withoutPrecautions(steps: readonly Step[]): readonly Step[] {
  const isChange = (step: Step): boolean => traitsOf(step).isPrecaution !== true;
  return steps.every(isChange) ? steps : withoutSteps(steps, isChange);
}

/** Includes the steps that wait for a maintenance window. */
export function stepIdsOf({ steps, held = [] }: Plan): ReadonlySet<string> {
  return new Set([...steps, ...held.map(({ step }) => step)].map(({ id }) => id));
}

/** Returns the digests of the settings that each step sends, by the step's id. */
export function sendsOf({ steps, held = [] }: Plan): ReadonlyMap<string, readonly string[]> {
  return new Map([...steps, ...held.map(({ step }) => step)].map((step) => [step.id, traitsOf(step).sends ?? []]));
}

/** Returns the steps that prepare the next plan, and their dependencies. */
export function preparingSteps(steps: readonly Step[]): readonly Step[] {
  const ids = steps.flatMap((step) => (traitsOf(step).preparesPlan ? [step.id, ...step.waitsFor] : []));
  return steps.filter(({ id }) => ids.includes(id));
}

/** Explains why a saved plan is stale compared with a fresh one. The result is undefined if it is still valid. */
export function whyPlanIsStale(earlier: Plan, now: Plan): string | undefined {
  if (earlier.cluster !== now.cluster) return `it is a plan for the cluster ${earlier.cluster}`;
  if (earlier.specDigest !== now.specDigest) return 'the file or the secrets have changed since';
  if (earlier.limitsDigest !== now.limitsDigest) return '`limits` or `gates` have changed since';

  // Include held steps, whose window may have opened since. Exclude precautions, which the run takes whatever the file lists.
  const allOf = ({ steps, held = [] }: Plan): readonly Step[] => [
    ...withoutPrecautions(steps),
    ...held.map(({ step }) => step),
  ];
  const present = new Map(allOf(now).map((step) => [step.id, step]));

  for (const step of allOf(earlier)) {
    const same = present.get(step.id);
    if (same === undefined) return `${step.id} is not needed any more`;

    const changedFact = step.facts.find(
      (fact) => same.facts.find((candidate) => candidate.path === fact.path)?.digest !== fact.digest,
    );
    if (changedFact) return `${changedFact.path} has changed since`;

    present.delete(step.id);
  }

  const [added] = present.keys();
  return added === undefined ? undefined : `${added} is now also needed`;
}

/** Returns the error findings, which exclude their nodes from the plan. */
export function barringFindings(plan: Plan): readonly Finding[] {
  return plan.findings.filter((finding) => finding.severity === 'error');
}
