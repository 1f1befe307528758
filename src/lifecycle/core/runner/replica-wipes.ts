/** Marks and orders the steps that wipe Longhorn's disks, for the gate in `engine/wipe-gate.ts`. */
import { optional } from '../../../base/record.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { rebuildHint } from '../../../kubernetes/gates/longhorn-cures.ts';
import { areAllBroken, whyWipeWaits } from '../../../kubernetes/gates/longhorn-disks.ts';
import { hasOtherNodes } from '../../../observe/facts/kubernetes-nodes.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { skippedGates, type Confirmed } from '../consent/consent.ts';
import { withOrder } from '../plan/disruption-order.ts';
import type { Plan } from '../plan/plan.ts';
import { criticalPathMs } from '../step/estimates.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { nodeObjectName, wipedReplicaMatcher } from '../step/volume-paths.ts';
import { wipeMarksOf, type WipeMarks } from '../step/wipes.ts';

interface Context {
  /** Undefined if it could not be read. Any wipe may then hit Longhorn. */
  readonly load: ClusterLoad | undefined;
  readonly observation: Observation;
  readonly confirmed: Confirmed;
  /** The wipes follow from the file. A user who names a node has asked for that one wipe. */
  readonly converges: boolean;
}

export function withReplicaWipes(plan: Plan, context: Context): Plan {
  const { observation } = context;
  if (observation.nodes.length === 1 && !hasOtherNodes(observation)) return plan;
  let steps: readonly Step[] = plan.steps.map((step) => ({
    ...step,
    args: { ...step.args, ...marksFor(step, context) },
  }));
  const wipes = steps.filter((step) => wipeMarksOf(step).wipesReplicas);
  if (wipes.length === 0) return plan;
  const rolling = wipes.filter((step) => wipeMarksOf(step).awaitsReplicas);
  // Two wipes at once would each count on the other's replicas.
  for (const [index, { id }] of rolling.entries())
    for (const earlier of rolling.slice(0, index).toReversed()) steps = withOrder(steps, earlier.id, id);
  const findings = [...plan.findings, ...idleVolumeFindings(wipes, context), ...waitFindings(rolling, context)];
  return { ...plan, steps, findings, estimateMs: Math.max(plan.estimateMs, criticalPathMs(steps)) };
}

function marksFor(step: Step, { load, observation, confirmed, converges }: Context): WipeMarks {
  const { wipes, givesUpQuorum, isOnlyShown, resetsNode, leavesCluster, takesNodeDown } = traitsOf(step);
  if (wipes === undefined || givesUpQuorum === true || isOnlyShown === true) return {};
  const { longhornDisks: disks = [], replicaPlaces = [] } = load ?? {};
  const isWiped = wipedReplicaMatcher(step, observation);
  if (load !== undefined && ![...disks, ...replicaPlaces].some(isWiped)) return {};
  const node = nodeObjectName(step.node ?? '', observation);
  const stopped = disks.filter((disk) => (takesNodeDown === true ? disk.node === node : isWiped(disk)));
  const isRolling = converges && resetsNode !== true && leavesCluster !== true;
  return {
    wipesReplicas: true,
    ...(isRolling && !skippedGates(confirmed)('longhorn') && { awaitsReplicas: true }),
    ...(areAllBroken(stopped) && { wipesBrokenDisk: true }),
  };
}

function idleVolumeFindings(wipes: readonly Step[], { load, observation }: Context): readonly Finding[] {
  const matchers = wipes.map((step) => wipedReplicaMatcher(step, observation));
  // A volume with one replica has nothing to rebuild from, which `volumes-lost` says.
  const idle = (load?.replicated ?? []).filter(
    ({ isIdle, replicas }) =>
      isIdle === true && replicas.length > 1 && matchers.some((isWiped) => replicas.some(isWiped)),
  );
  if (idle.length === 0) return [];
  const message = `by default, Longhorn does not rebuild the wiped replicas of these detached volumes: ${idle.map(({ name }) => name).join('; ')}`;
  return [{ ...byRule('replicas-not-rebuilt'), message, hint: rebuildHint(idle, load?.longhornDisks ?? []) }];
}

function waitFindings([first]: readonly Step[], { load, observation }: Context): readonly Finding[] {
  if (first === undefined) return [];
  const { longhornDisks: disks = [], replicated: volumes = [] } = load ?? {};
  const wait = whyWipeWaits({ disks, volumes }, wipedReplicaMatcher(first, observation));
  if (wait === undefined) return [];
  return [
    {
      ...byRule('drain-storage'),
      message: `the run waits before it wipes ${first.node}: ${wait.why}`,
      ...optional('hint', wait.hint),
    },
  ];
}
