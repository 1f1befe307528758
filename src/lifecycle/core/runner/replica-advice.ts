/** Tells `health/longhorn/` what a plan takes away from replicated storage, and adds its advice to the plan. */
import {
  readReplicatedStorage,
  replicatedStorageIn,
  withManualSteps,
  type StorageLosses,
} from '../../../health/longhorn/plan-findings.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import type { Plan } from '../plan/plan.ts';
import { traitsOf } from '../step/step-kind.ts';
import { wipedReplicaMatcher } from '../step/volume-paths.ts';
import { isWipe, wipeMarksOf } from '../step/wipes.ts';

export function withReplicaAdvice(plan: Plan, load: ClusterLoad | undefined, observation: Observation): Plan {
  return withAdvice(plan, replicatedStorageIn(load), observation);
}

/** Reads the storage for a plan that has not read the cluster's load. The advice is left out if that fails. */
export async function withCurrentReplicaAdvice(
  plan: Plan,
  objects: ObjectServer,
  observation: Observation,
  signal: AbortSignal,
): Promise<Plan> {
  try {
    const storage = await readReplicatedStorage(objects, signal);
    return storage === undefined ? plan : withAdvice(plan, storage, observation);
  } catch {
    signal.throwIfAborted();
    return plan;
  }
}

function withAdvice(plan: Plan, storage: ReturnType<typeof replicatedStorageIn>, observation: Observation): Plan {
  // The storage's objects end with the cluster's etcd.
  if (storage.disks.length === 0 || plan.steps.some((step) => traitsOf(step).givesUpQuorum)) return plan;

  return { ...plan, findings: withManualSteps(plan.findings, storage, storageLosses(plan, observation)) };
}

function storageLosses({ steps }: Plan, observation: Observation): StorageLosses {
  const deleted = steps.flatMap((step) => {
    const name = traitsOf(step).deletesNode;
    if (name === undefined) return [];

    const onNode = steps.filter(({ node }) => node === step.node).map((other) => traitsOf(other));
    const isInstalled = onNode.some(({ enrollsMachine }) => enrollsMachine);
    const returns = isInstalled || onNode.some(({ resetsNode, leavesCluster }) => resetsNode && !leavesCluster);
    const isBlank = isInstalled && nodeIn(observation, step.node ?? '')?.reached.kind !== 'secure';

    return { name, returns, isBlank };
  });

  return {
    wipes: steps.filter(isWipe).map((step) => ({
      node: step.node,
      isWiped: wipedReplicaMatcher(step, observation),
      awaitsReplicas: wipeMarksOf(step).awaitsReplicas,
    })),
    removed: deleted.filter(({ returns }) => !returns).map(({ name }) => name),
    replaced: deleted.filter(({ isBlank }) => isBlank).map(({ name }) => name),
  };
}
