/** Waits until both Talos and Kubernetes report the node as ready. With `cni: none`, a Node that lacks only a CNI counts as joined. */
import { nodeIn, valueOf, type MachineStage, type Observation } from '../../../observe/facts/observation.ts';
import { previousClusterJoinTime, earlierClusterText, notReadyReason } from '../../../observe/facts/node-state.ts';
import { hasLostNode } from './restart-kubelet.ts';
import { STATIC_POD_COMPONENTS } from '../../../observe/facts/kubernetes-components.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import { shellWord } from '../../../base/shell-word.ts';
import type { NodeStep } from '../../core/step/step.ts';
import type { NodeSpec } from '../../../spec/model.ts';

export type JoinArguments = { cni: string; role?: NodeSpec['role'] };

type ReadyStep = NodeStep<JoinArguments>;

export const nodeReady = defineStep<ReadyStep>({
  kind: 'node-ready',
  scope: 'node',
  reads: ['stage', 'kubernetesNode', 'kubelet'],
  readsKubernetes: true,
  deadlineMs: 20 * 60_000,
  traits: ({ args }) => ({
    milestone: 'joins',
    needsComponents: ['kubelet', 'etcd', ...(args.cni === 'none' ? [] : STATIC_POD_COMPONENTS)],
  }),
  outcome: ({ args }) =>
    args.cni === 'none' ? { finished: 'Node registered' } : { awaits: 'its Node to be Ready', finished: 'Node Ready' },
  describe: (step) =>
    step.args.cni === 'none' ? `wait until ${step.node} is registered` : `wait until ${step.node} is Ready`,
  judge,
});

function judge(step: ReadyStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const kubernetes = node.facts.kubernetesNode;
  if (kubernetes.kind === 'unread') return pending(`the Node ${step.node} (${kubernetes.why})`);

  // This kubelet belongs to an earlier cluster. The planner missed that because the node or the API was unreachable.
  if (kubernetes.value === null && previousClusterJoinTime(node) !== undefined)
    return step.args.role === 'worker'
      ? { kind: 'replan', why: earlierClusterText(node) }
      : pending(
          `${step.node} to register: ${earlierClusterText(node)}`,
          `\`ichor talosctl ${shellWord(node.node)} -- service kubelet restart\` lets it register.`,
        );

  if (hasLostNode(node)) return { kind: 'replan', why: 'its Node is gone, and its kubelet does not register again' };
  if (kubernetes.value === null) return pending(`${step.node} to register with Kubernetes`);

  const stage = valueOf(node.facts.stage);
  if (stage === undefined) return pending(`${step.node} to report its stage`);
  if (stage.unmet.some(({ name, reason }) => name === 'services' && reason.includes('kubelet')))
    return pending(
      talosWait(step.node, stage),
      `\`ichor logs ${shellWord(node.node)} kubelet\` shows why. If a change to the cluster file broke the kubelet, correct the file and run this again. If the Talos image is the cause, \`ichor rollback ${shellWord(node.node)}\` boots the other installed one.`,
    );

  if (kubernetes.value.ready) {
    return stage.ready
      ? done(`Node Ready, kubelet ${kubernetes.value.kubelet}, Talos ready`)
      : pending(talosWait(step.node, stage));
  }

  if (step.args.cni === 'none' && kubernetes.value.waitsForCni) {
    const unmet = stage.unmet.filter((condition) => condition.name !== 'nodeReady');
    if (unmet.length > 0) return pending(talosWait(step.node, { ...stage, unmet }));
    return done('the Node is registered and waits for a CNI');
  }

  return pending(`Node ${step.node} to be Ready (${notReadyReason(kubernetes.value)})`);
}

function talosWait(node: string, { stage, unmet }: MachineStage): string {
  // The reason of `nodeReady` is a whole sentence about the node.
  const reasons = unmet.map(({ name, reason }) => (name === 'nodeReady' ? reason : `${name}: ${reason}`));
  return `Talos on ${node} to be ready (${reasons.join('; ') || `stage ${stage}`})`;
}
