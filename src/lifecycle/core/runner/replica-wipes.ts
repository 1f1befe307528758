/** Marks and orders the steps that wipe disks of replicated storage, for the gate in `engine/wipe-gate.ts`. */
import {
  hitsReplicas,
  idleVolumeFindings,
  REPLICA_GATE,
  stopsOnlyBrokenDisks,
  wipeWaitFindings,
} from '../../../health/longhorn/plan-findings.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { nodeObjectName, hasOtherNodes } from '../../../observe/facts/kubernetes-nodes.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Finding } from '../../../spec/finding.ts';
import { skippedGates, type Confirmed } from '../consent/consent.ts';
import { withOrder } from '../plan/disruption-order.ts';
import type { Plan } from '../plan/plan.ts';
import { criticalPathMs } from '../step/estimates.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { wipedReplicaMatcher } from '../step/volume-paths.ts';
import { wipeMarksOf, type WipeMarks } from '../step/wipes.ts';

interface Context {
  /** Undefined if it could not be read. Any wipe may then hit replicas. */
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
  const findings = [...plan.findings, ...wipeFindings(wipes, rolling[0], context)];

  return { ...plan, steps, findings, estimateMs: Math.max(plan.estimateMs, criticalPathMs(steps)) };
}

function marksFor(step: Step, { load, observation, confirmed, converges }: Context): WipeMarks {
  const { wipes, givesUpQuorum, isOnlyShown, resetsNode, leavesCluster, takesNodeDown } = traitsOf(step);
  if (wipes === undefined || givesUpQuorum === true || isOnlyShown === true) return {};

  const isWiped = wipedReplicaMatcher(step, observation);
  if (!hitsReplicas(load, isWiped)) return {};

  const node = nodeObjectName(step.node ?? '', observation);
  const isBroken = stopsOnlyBrokenDisks(load, (disk) => (takesNodeDown === true ? disk.node === node : isWiped(disk)));
  const isRolling = converges && resetsNode !== true && leavesCluster !== true;

  return {
    wipesReplicas: true,
    ...(isRolling && !skippedGates(confirmed)(REPLICA_GATE) && { awaitsReplicas: true }),
    ...(isBroken && { wipesBrokenDisk: true }),
  };
}

function wipeFindings(
  wipes: readonly Step[],
  firstRolling: Step | undefined,
  { load, observation }: Context,
): readonly Finding[] {
  const matchers = wipes.map((step) => wipedReplicaMatcher(step, observation));

  return [
    ...idleVolumeFindings(load, (place) => matchers.some((isWiped) => isWiped(place))),
    ...(firstRolling ? wipeWaitFindings(load, firstRolling.node, wipedReplicaMatcher(firstRolling, observation)) : []),
  ];
}
