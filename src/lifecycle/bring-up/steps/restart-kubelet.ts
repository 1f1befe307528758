/**
 * Restarts a kubelet whose Node is gone from Kubernetes: it was deleted, or etcd was recovered from a snapshot that is older than the node.
 * A kubelet registers only when it starts. Its pods keep running.
 */
import { changeNode } from '../../core/step/change-node.ts';
import { previousClusterJoinTime } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type RestartStep = NodeStep<{ startedAt: number }>;

export const restartKubelet = defineStep<RestartStep>({
  kind: 'restart-kubelet',
  scope: 'node',
  reads: ['kubernetesNode', 'kubelet'],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  traits: () => ({ isRoutine: true }),
  outcome: () => ({ does: ['restart the kubelet to register the Node again'], goalIfAlone: 'repair a Node' }),
  describe: (step) => `restart the kubelet of ${step.node}, so that it registers again`,
  judge,
  action: {
    run: (step, context) =>
      changeNode(step, context, ({ session, options }) => session.serviceRestart('kubelet', options)),
  },
});

/** True if the kubelet's Node is gone. False for a kubelet of an earlier cluster, whose node is rebooted instead to stop the old pods too. */
export function hasLostNode(node: NodeObservation): boolean {
  const isMissing = valueOf(node.facts.kubernetesNode) === null;
  return isMissing && valueOf(node.facts.kubelet)?.hasLostNode === true && previousClusterJoinTime(node) === undefined;
}

export function planKubeletRestarts(draft: Draft): void {
  for (const node of draft.input.observation.nodes)
    if (!draft.barred.has(node.node) && hasLostNode(node)) planRestart(draft, node);
}

function planRestart(draft: Draft, observed: NodeObservation): void {
  restartKubelet.add(draft, {
    node: observed.node,
    args: { startedAt: valueOf(observed.facts.kubelet)?.startedAt ?? 0 },
    because: `Kubernetes has no Node ${observed.node} any more, and a kubelet registers only when it starts`,
    // Use `live`, because a `restart` step would wait for other nodes, and an unregistered node has no need to.
    impact: 'live',
    waitingFor: `${observed.node} to register with Kubernetes`,
    estimateMs: ESTIMATES_MS.restart,
  });
}

function judge(step: RestartStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);
  if (valueOf(node.facts.kubernetesNode) != null) return done('its Node is registered');

  const isAsBefore = hasLostNode(node) && valueOf(node.facts.kubelet)?.startedAt === step.args.startedAt;
  return isAsBefore
    ? due(`the kubelet of ${step.node} to restart`)
    : pending(`${step.node} to register with Kubernetes`);
}
