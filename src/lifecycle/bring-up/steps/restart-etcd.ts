/** Reboots a control plane whose etcd has left its cluster (`talosctl etcd leave`). Talos does not start etcd again until the next boot. */
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { rebootNode } from '../../core/step/node-power.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export const restartEtcd = defineStep<NodeStep>({
  kind: 'restart-etcd',
  scope: 'node-and-control-planes',
  reads: ['stage', 'etcd'],
  deadlineMs: 30 * 60_000,
  outcome: () => ({ does: ['reboot to restart etcd'] }),
  describe: (step) => `reboot ${step.node}, so that its etcd starts again`,
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run: rebootNode,
  },
});

function judge(step: NodeStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure')
    return pending(`${step.node} to answer again`, 'The console of the machine shows the progress.');

  const etcd = valueOf(node.facts.etcd);
  if (etcd === undefined) return pending(`etcd on ${step.node} to start`);
  if (etcd.kind === 'none' && etcd.hasLeft) return due(`${step.node} to reboot`);

  return done(`etcd on ${step.node} starts again`);
}

function admit(step: NodeStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  const stage = node === undefined ? undefined : valueOf(node.facts.stage)?.stage;
  return stage === 'running' ? GO : wait(`${step.node} to be running`);
}
