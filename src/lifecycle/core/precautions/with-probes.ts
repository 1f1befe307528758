/** Puts the pod probe around a plan that may break pod traffic, Services or DNS. */
import { whyNoLease } from '../engine/run-lease.ts';
import { preparingSteps, type Plan } from '../plan/plan.ts';
import { draftOf, type PlanInput } from '../step/draft.ts';
import { criticalPathMs, ESTIMATES_MS } from '../step/estimates.ts';
import type { ProbeMemory } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { probePods } from './probe-pods.ts';

/** A run takes one baseline. Each of its rounds ends with a probe, so an upgrade path stops at the stage that breaks something. */
export function withProbes(plan: Plan, input: PlanInput, memory: ProbeMemory = {}): Plan {
  // An earlier run's change may be half done, so its probe waits for the round in which nothing else is left.
  const isDue = memory.isDue === true && (memory.baseline !== undefined || plan.steps.length === 0);
  const isNeeded = isDue || plan.steps.some(affectsTraffic);
  if (!isNeeded || plan.steps.some(startsOrEndsCluster)) return plan;
  const mustPass = plan.steps.some((step) => traitsOf(step).restoresTraffic === true);
  const draft = draftOf(input);
  const probe = (when: 'before' | 'after', earlier: readonly Step[]): Step =>
    probePods.make(draft, {
      item: when,
      args: { when, ...(mustPass && { mustPass }) },
      because: 'the change may break pod traffic, Services or DNS',
      waitsFor: earlier.map(({ id }) => id),
      waitingFor: 'the test pods',
      estimateMs: ESTIMATES_MS.probePods,
    });
  const isRepair = plan.steps.some((step) => traitsOf(step).repairs === true);
  // A baseline after the change would excuse whatever it has broken.
  const isLate = plan.steps.some(
    (step) => traitsOf(step).endsEarlierRun === true && traitsOf(step).affectsTraffic === true,
  );
  const takesBaseline =
    memory.baseline === undefined && !isRepair && !isLate && !mustPass && whyNoLease(input.observation) === undefined;
  const changes = takesBaseline ? afterBaseline(plan.steps, probe('before', [])) : plan.steps;
  const awaited = new Set(changes.flatMap(({ waitsFor }) => waitsFor));
  const last = changes.filter(({ id }) => !awaited.has(id));
  const steps = [...changes, probe('after', last)];
  return { ...plan, steps, estimateMs: criticalPathMs(steps) };
}

/** Whatever restarts a service, a system pod or a node of the cluster, unless the step declares that it is harmless. */
function affectsTraffic(step: Step): boolean {
  const traits = traitsOf(step);
  if (traits.affectsTraffic !== undefined) return traits.affectsTraffic;
  // No pod has run on the node yet, or none will.
  if (traits.followsBoot === true || traits.leavesCluster === true || traits.outage === 'stop') return false;
  const { restartsService, takesNodeDown, upgrades, restores, syncsManifests, addon } = traits;
  return [restartsService, takesNodeDown, upgrades, restores, syncsManifests, addon?.isUpdate].some(Boolean);
}

function startsOrEndsCluster(step: Step): boolean {
  const { startsEtcd, endsApi, givesUpQuorum } = traitsOf(step);
  return startsEtcd === 'empty' || endsApi === true || givesUpQuorum === true;
}

/** Changes wait for the baseline, and so do backups, which would contain its pods. Image pulls and cleanups run beside it. */
function afterBaseline(steps: readonly Step[], baseline: Step): readonly Step[] {
  const early = preparingSteps(steps);
  const mustWait = (step: Step): boolean => {
    const { isPrecaution, cleansUp } = traitsOf(step);
    return (step.impact !== 'none' || isPrecaution === true) && cleansUp !== true && !early.includes(step);
  };
  const behind = new Set<string>();
  const ordered = [baseline];
  for (const step of steps) {
    const isBehind = step.waitsFor.some((id) => behind.has(id));
    if (isBehind || mustWait(step)) behind.add(step.id);
    ordered.push(mustWait(step) && !isBehind ? { ...step, waitsFor: [baseline.id, ...step.waitsFor] } : step);
  }
  return ordered;
}
