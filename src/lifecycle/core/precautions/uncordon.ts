/** Uncordons a node that an earlier run left cordoned because it was killed or lost the API. */
import { CORDONED_BY, uncordonNode } from '../../../kubernetes/drain/cordon.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { factDigests, type Draft } from '../step/draft.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { defineStep, done, due, pending } from '../step/step-kind.ts';
import type { NodeStep } from '../step/step.ts';

export const uncordon = defineStep<NodeStep>({
  kind: 'uncordon',
  scope: 'node',
  reads: ['kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  traits: () => ({ isRoutine: true, cleansUp: true, endsEarlierRun: true }),
  describe: (step) => `uncordon ${step.node}`,
  judge(step, observation) {
    if (observation.kubernetes.kind === 'unread') return pending(`the Kubernetes API (${observation.kubernetes.why})`);
    return registeredNode(step.node, observation)?.cordonedBy === undefined
      ? done('uncordoned')
      : due(`Node ${step.node} to be uncordoned`);
  },
  action: { run },
});

/** Uncordons run before any disruption, since a cordoned control plane blocks the disruption of the others. */
export function planUncordons(draft: Draft, except: readonly string[] = []): void {
  const { cluster, observation } = draft.input;
  for (const { name } of cluster.nodes) {
    const seen = nodeIn(observation, name);
    const holder = registeredNode(name, observation)?.cordonedBy;
    if (seen === undefined || holder === undefined || except.includes(name)) continue;

    uncordon.add(draft, {
      node: name,
      // `holder` is untrusted text from the cluster.
      because: `${visibleText(holder)} cordoned it and did not uncordon it (annotation ${CORDONED_BY})`,
      impact: 'live',
      facts: factDigests(draft, seen, []),
      waitingFor: `Node ${name} to be uncordoned`,
      estimateMs: 1_000,
    });
  }
}

async function run(
  step: NodeStep,
  { kubernetes, expireNodes, observation, signal }: StepContext,
): Promise<ActionOutcome> {
  const objects = kubernetes?.()?.objects;
  const node = registeredNode(step.node, observation);
  if (objects === undefined || node === undefined) return { kind: 'retry', why: 'the Kubernetes API' };
  await uncordonNode(objects, node.name, { signal });
  expireNodes?.();
  return { kind: 'accepted' };
}
