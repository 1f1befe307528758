/** A plan: what would be done, why, how long it takes, and what was seen but is left alone. Versioned JSON data without secrets. */
import type { Finding } from '../../../spec/finding.ts';
import { criticalPathMs } from '../step/estimates.ts';
import type { Step } from '../step/step.ts';
import type { NodeDifference } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { PlannedConsent } from '../consent/consent.ts';
import { optional } from '../../../base/record.ts';

export interface Plan {
  readonly v: 1;
  readonly cluster: string;
  /** Keyed digest over the rendered configs: whether spec and secrets are still those that were planned from. */
  readonly specDigest: string;
  /** The same over `limits` and `gates`, which decide how the steps are run. Earlier releases did not write it. */
  readonly limitsDigest?: string;
  /** Milliseconds since the epoch, by the run's clock. */
  readonly createdAt: number;
  /** In an order in which they may run one after another. */
  readonly steps: readonly Step[];
  /** Nodes whose running config differs from the spec and that are left alone. */
  readonly differences: readonly NodeDifference[];
  /** Not for now: they wait for a maintenance window. */
  readonly held?: readonly HeldStep[];
  /** Only in the plan of an unattended run: what that run does not do. */
  readonly left?: readonly LeftStep[];
  readonly findings: readonly Finding[];
  /** Findings that the file accepts; absent when there are none. */
  readonly accepted?: readonly Finding[];
  /** What a person has to accept, or may; absent when there is nothing. */
  readonly consents?: readonly PlannedConsent[];
  /**
   * The versions on the way to those of the file, where there are several. The steps are those of the first; a run continues with the
   * others.
   */
  readonly path?: readonly { readonly part: 'talos' | 'kubernetes'; readonly version: string }[];
  /** Along the critical path, for unlimited parallelism. */
  readonly estimateMs: number;
}

export interface HeldStep {
  readonly step: Step;
  /** In words, by the clocks of the window: `Sat 2026-12-26 22:00 Europe/Berlin`. */
  readonly until: string;
}

export interface LeftStep {
  readonly step: Step;
  /** `cluster`: it only waits, or comes after a node that does not answer. That may end by itself. */
  readonly to: 'person' | 'cluster';
  /** A sentence without a full stop. Absent where it only comes after another step that is left. */
  readonly why?: string;
  /** The words of `--confirm` that it needs. */
  readonly confirm: readonly string[];
}

/** Nothing to do and nothing that runs differs: what a second run after success plans. */
export function isEmpty(plan: Plan): boolean {
  return plan.steps.length === 0 && (plan.held ?? plan.left) === undefined && pendingDifferences(plan).length === 0;
}

export function pendingDifferences({ differences }: Plan): readonly NodeDifference[] {
  return differences.filter(({ isInert, wasFound }) => isInert !== true && wasFound !== true);
}

/** The part of a plan that is about some nodes only (`--node`); what other nodes' steps would have waited for is not waited for. */
export function partForNodes(plan: Plan, names: ReadonlySet<string>): Plan {
  const awaited = new Set(plan.steps.flatMap(({ node = '', waitsFor }) => (names.has(node) ? waitsFor : [])));
  const isSelected = (step: Step): boolean =>
    step.node === undefined || names.has(step.node) || (traitsOf(step).endsEarlierRun === true && awaited.has(step.id));
  // kube-proxy follows when all nodes have the version, and other objects when all control planes have their manifests.
  const isPartial = plan.steps.some((step) => traitsOf(step).precedesManifests === true && !isSelected(step));
  const idle = waitsForOthers(plan.steps, names);
  const steps = withoutSteps(
    plan.steps,
    (step) => isSelected(step) && !idle.includes(step.id) && !(isPartial && step.kind === 'sync-manifests'),
  );
  return {
    ...plan,
    steps,
    ...optional(
      'consents',
      plan.consents?.filter(({ node }) => node === undefined || names.has(node)),
    ),
    differences: plan.differences.filter((difference) => names.has(difference.node)),
    estimateMs: criticalPathMs(steps),
  };
}

/** The steps that only wait for the CNI on joining nodes, where none of these is selected. */
function waitsForOthers(steps: readonly Step[], names: ReadonlySet<string>): readonly string[] {
  const wait = steps.find(({ id, impact }) => id === 'install-addon/cni' && impact === 'none');
  const joining = steps.filter(({ id, kind }) => kind === 'node-ready' && wait?.waitsFor.includes(id) === true);
  const isIdle = joining.length > 0 && !joining.some(({ node = '' }) => names.has(node));
  return isIdle ? ['install-addon/cni', 'try-addon/cni'] : [];
}

/** Some of the steps. What waited for one that is left out waits for what that one had waited for: the order stays. */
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

/** For a plan that is cut down or compared: its precautions follow from its other steps. */
export function withoutPrecautions(steps: readonly Step[]): readonly Step[] {
  const isChange = (step: Step): boolean => traitsOf(step).isPrecaution !== true;
  return steps.every(isChange) ? steps : withoutSteps(steps, isChange);
}

/** The steps that prepare the next plan, with those that they wait for. */
export function preparingSteps(steps: readonly Step[]): readonly Step[] {
  const ids = steps.flatMap((step) => (traitsOf(step).preparesPlan ? [step.id, ...step.waitsFor] : []));
  return steps.filter(({ id }) => ids.includes(id));
}

/** Why a plan that was made earlier may not be run on the world as it is planned now; undefined when it may. */
export function whyMoved(earlier: Plan, now: Plan): string | undefined {
  if (earlier.cluster !== now.cluster) return `it is a plan for the cluster ${earlier.cluster}`;
  if (earlier.specDigest !== now.specDigest) return 'the file or the secrets have changed since';
  if ((earlier.limitsDigest ?? now.limitsDigest) !== now.limitsDigest) return '`limits` or `gates` have changed since';
  // What waited for a window then may be due now. Earlier releases did not list precautions.
  const allOf = ({ steps, held = [] }: Plan): readonly Step[] => [
    ...withoutPrecautions(steps),
    ...held.map(({ step }) => step),
  ];
  const present = new Map(allOf(now).map((step) => [step.id, step]));
  for (const step of allOf(earlier)) {
    const same = present.get(step.id);
    if (same === undefined) return `${step.id} is not needed any more`;
    const moved = step.facts.find(
      (fact) => same.facts.find((candidate) => candidate.path === fact.path)?.digest !== fact.digest,
    );
    if (moved) return `${moved.path} has changed since`;
    present.delete(step.id);
  }
  const [added] = present.keys();
  return added === undefined ? undefined : `${added} is needed now as well`;
}

/** Those of a plan that bar a node from it. */
export function barringFindings(plan: Plan): readonly Finding[] {
  return plan.findings.filter((finding) => finding.severity === 'error');
}
