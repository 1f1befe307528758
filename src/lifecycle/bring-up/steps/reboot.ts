/**
 * Reboots a machine that was kept while the cluster was recreated, so that its kubelet registers again. The new cluster must answer first, or
 * the machine would join the old cluster or none.
 */
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { previousClusterJoinTime, earlierClusterText, isBootStuck } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { rebootNode } from '../../core/step/node-power.ts';
import { nodeReady, type JoinArguments } from './node-ready.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type RebootStep = NodeStep<JoinArguments>;

export const reboot = defineStep<RebootStep>({
  kind: 'reboot',
  scope: 'node',
  reads: ['stage', 'bootId', 'kubernetesNode', 'kubelet'],
  readsKubernetes: true,
  // Allows for stopping the old pods, slow server firmware, and becoming Ready.
  deadlineMs: 30 * 60_000,
  outcome: () => ({
    change: 'add',
    goal: 'add NODES',
    goalIfReplaced: 'replace NODES',
    does: ['reboot into the new cluster (no drain, volumes stay)'],
    finished: 'rebooted into the new cluster',
  }),
  describe: (step) => `reboot ${step.node} into the new cluster`,
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run: rebootNode,
  },
});

/** A Node that is Ready has joined, even if something else restarted its kubelet. */
function judge(step: RebootStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance') return { kind: 'replan', why: 'it came up without its config' };
  if (node?.reached.kind !== 'secure')
    return pending(`${step.node} to answer again`, 'The console of the machine shows the progress.');

  const stage = valueOf(node.facts.stage);
  if (stage?.stage !== 'running' && !isBootStuck(node))
    return pending(`${step.node} to finish ${stage?.stage ?? 'booting'}`);
  if (previousClusterJoinTime(node) !== undefined) return due(`${step.node} to reboot: ${earlierClusterText(node)}`);

  const joined = nodeReady.judge(step, observation);
  return joined.kind === 'done' ? done(`${rebootText(node, before)}; ${joined.evidence}`) : joined;
}

function rebootText(node: NodeObservation, before: Observation | undefined): string {
  return hasRebooted(node, before) ? `another boot (${valueOf(node.facts.bootId)})` : 'its kubelet has registered';
}

/** Never admits a reboot while facts are unknown. A kubelet that started after the new cluster was created joins without a reboot. */
function admit(step: RebootStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (valueOf(node.facts.stage)?.stage !== 'running' && !isBootStuck(node)) return wait(`${step.node} to be running`);
  if (valueOf(node.facts.bootId) === undefined)
    return wait(`${step.node} to report its boot id, which shows that it has rebooted`);

  const { kubernetes } = observation;
  if (kubernetes.kind === 'unread') return wait(`the Kubernetes API of the new cluster (${kubernetes.why})`);

  // Wait for the new cluster's first Node. By then, every kubelet that can register without a reboot has done so.
  if (!kubernetes.value.nodes.some(({ ready, waitsForCni }) => ready || waitsForCni))
    return wait('the first Node of the new cluster');
  if (previousClusterJoinTime(node) === undefined) return wait(`${step.node} to register automatically`);

  return GO;
}
