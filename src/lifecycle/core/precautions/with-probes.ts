/** Puts the pod probe around a plan that may break pod traffic, Services or DNS. */
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { whyNoLease } from '../engine/run-lease.ts';
import { preparingSteps, type Plan } from '../plan/plan.ts';
import { draftOf, type PlanInput } from '../step/draft.ts';
import { criticalPathMs, ESTIMATES_MS } from '../step/estimates.ts';
import { isRepair } from '../step/repairs.ts';
import type { ProbeMemory } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { changeKeys, isRolledOut, withInterimProbes, type MakeProbe, type Rollout } from './interim-probes.ts';
import { firstNodesOf, sparedTests, pullingNodes } from './expected-tests.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { probePods } from './probe-pods.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { readyNodes } from '../step/probe-setting.ts';
import { saveEtcd } from './save-etcd.ts';
import { findHolders } from './unproven-edits.ts';

/**
 * Adds the pod probes to a plan. Each round of a run ends with a probe, which is the next round's baseline, so an upgrade path stops at
 * the stage that breaks something. A rollout of the file is also probed after its repairs, and after the first node of each role.
 */
export function withProbes(plan: Plan, input: PlanInput, memory: ProbeMemory = {}, isRollout = true): Plan {
  const risky = plan.steps.filter(affectsTraffic);
  if ((risky.length === 0 && memory.isDue !== true) || plan.steps.some(startsOrEndsCluster)) return plan;

  const hasInterimProbes = isRollout && !plan.steps.some(isPartOfOutage);
  const rollout: Rollout = {
    risky,
    canary: hasInterimProbes ? input.cluster.limits.canary : undefined,
    unproven: memory.canary?.changes ?? [],
    firstNodes: firstNodesOf(risky.filter(isRolledOut), input),
    holdersOf: findHolders(input, memory.earlierEdits),
  };
  const makeProbe = probeMaker(input, risky);

  let steps = hasInterimProbes ? withInterimProbes(plan.steps, rollout, makeProbe) : plan.steps;
  const needsBaseline = memory.baseline === undefined || pullingNodes(risky, input).length > 0;
  if (needsBaseline && canTakeBaseline(plan, input, risky))
    steps = afterBaseline(steps, makeProbe(baselineArguments(steps, rollout, input), []));
  steps = [...steps, makeProbe(finalArguments(plan, rollout, memory), lastStepIds(steps))];

  const findings = [
    ...plan.findings,
    ...(isRollout && memory.baseline === undefined ? untestedFindings(risky, input) : []),
  ];

  return { ...plan, steps, findings, estimateMs: criticalPathMs(steps) };
}

function untestedFindings(risky: readonly Step[], { observation }: PlanInput): readonly Finding[] {
  const why = whyNoLease(observation) ?? (readyNodes(observation).length === 0 ? 'no Node is Ready' : undefined);
  if (why === undefined || !risky.some(isRolledOut)) return [];

  return [
    {
      ...byRule('change-untested'),
      message: `Ichor cannot run the pod test before the change, because ${why}. It will notice a broken change only if a component fails`,
    },
  ];
}

function canTakeBaseline(plan: Plan, { observation }: PlanInput, risky: readonly Step[]): boolean {
  return !isTooLateForBaseline(risky) && !endsOutage(plan) && whyNoLease(observation) === undefined;
}

/** Returns the arguments of the probe that runs before the changes. */
function baselineArguments(steps: readonly Step[], rollout: Rollout, input: PlanInput): ProbeArguments {
  const isFresh =
    stepsOnCanary(rollout).length > 0 || probePods.among(steps).some(({ args }) => args.when === 'repair');
  const omits = nodesWithoutKubelet(input, rollout.risky);

  // One node that already has an edit of the registries shows whether it works.
  const pulling = pullingNodes(rollout.risky, input);
  const holders = probePods.among(steps).flatMap(({ args }) => args.holders ?? []);
  const pullsOn = pulling.length === 0 ? [] : [...new Set([...pulling, ...holders.slice(0, 1)])];

  return {
    when: 'before',
    ...(isFresh && { isFresh }),
    ...(omits.length > 0 && { omits }),
    ...(pullsOn.length > 0 && { pullsOn }),
  };
}

/** Returns the arguments of the probe that runs after all other steps. */
function finalArguments(plan: Plan, rollout: Rollout, { baseline }: ProbeMemory): ProbeArguments {
  const { risky, canary } = rollout;
  const mayDefer = risky.length === 0 && plan.steps.length > 0 && baseline === undefined;

  // If only the canary changes, the other nodes follow in a later run, as they do when their window is closed.
  const onCanary = stepsOnCanary(rollout);
  const isCanaryAlone = onCanary.length > 0 && risky.every(({ node }) => node === undefined || node === canary);

  return {
    when: 'after',
    ...(endsOutage(plan) && { mustPass: true }),
    ...(mayDefer && { mayDefer }),
    ...(isCanaryAlone && { releases: onCanary.flatMap(changeKeys) }),
  };
}

function stepsOnCanary({ risky, canary }: Rollout): readonly Step[] {
  return risky.filter(({ node }) => node !== undefined && node === canary);
}

function endsOutage({ steps }: Plan): boolean {
  return steps.some((step) => traitsOf(step).restoresTraffic === true);
}

/** Returns the ids of the steps for which no other step waits. */
function lastStepIds(steps: readonly Step[]): readonly string[] {
  const awaited = new Set(steps.flatMap(({ waitsFor }) => waitsFor));
  return steps.map(({ id }) => id).filter((id) => !awaited.has(id));
}

function probeMaker(input: PlanInput, risky: readonly Step[]): MakeProbe {
  const draft = draftOf(input);
  const counts = new Map<string, number>();
  const spares = sparedTests(risky, input);

  return (args, waitsFor) => {
    const count = (counts.get(args.when) ?? 0) + 1;
    counts.set(args.when, count);
    const followsRepair = args.when !== 'before' && risky.some(isRepair);

    return probePods.make(draft, {
      item: count === 1 ? args.when : `${args.when}-${count}`,
      args: { ...args, ...(followsRepair && { followsRepair }), ...(spares.length > 0 && { spares }) },
      because:
        risky.length === 0
          ? 'an earlier change has not passed its test yet'
          : 'the change may break pod traffic, Services or DNS',
      waitsFor,
      waitingFor: 'the test pods',
      estimateMs: ESTIMATES_MS.probePods,
    });
  };
}

/** Returns true if an earlier run has made the change already. A baseline after the change would excuse whatever it has broken. */
function isTooLateForBaseline(risky: readonly Step[]): boolean {
  return risky.length === 0 || risky.map(traitsOf).some((traits) => traits.endsEarlierRun && traits.affectsTraffic);
}

/**
 * Returns the nodes under repair whose kubelet or container runtime is not up to date. Such a Node stays Ready for a while, and its repair
 * would wait for a pod that never starts.
 */
function nodesWithoutKubelet({ observation }: PlanInput, risky: readonly Step[]): readonly string[] {
  return observation.nodes
    .filter(({ node }) => risky.some((step) => step.node === node && isRepair(step)))
    .filter((seen) => laggingComponents(seen).some(({ part }) => part === 'kubelet' || part === 'cri'))
    .map(({ node }) => node);
}

/** Traffic is expected to fail until the last step of a planned outage. */
export function isPartOfOutage(step: Step): boolean {
  const { sharesOutage, beginsOutageMs, continuesOutage, restoresTraffic } = traitsOf(step);
  return [sharesOutage, beginsOutageMs, continuesOutage, restoresTraffic].some(Boolean);
}

/** Returns true for whatever restarts a service, a system pod or a node of the cluster, unless the step declares that it is harmless. */
export function affectsTraffic(step: Step): boolean {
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

/** Changes and precautions wait for the baseline. Image pulls, cleanups and an upgrade's backup run beside it. */
function afterBaseline(steps: readonly Step[], baseline: Step): readonly Step[] {
  const early = [...preparingSteps(steps), ...upgradeBackups(steps)];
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

/**
 * Returns the etcd backups that precede an upgrade. Such a backup may contain the probe's pods, which expire with their Job after a
 * restore. A backup before a wipe is meant to be restored, so it is kept free of them.
 */
function upgradeBackups(steps: readonly Step[]): readonly Step[] {
  return saveEtcd.among(steps).filter(({ id, args }) => {
    const guarded = steps.filter(({ waitsFor }) => waitsFor.includes(id));
    return args.holders === undefined && guarded.some((step) => traitsOf(step).upgrades !== undefined);
  });
}
