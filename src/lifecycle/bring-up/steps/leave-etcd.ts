/** Removes a stuck learner from etcd and deletes its data, so that the node can join again. */
import { changeNode } from '../../core/step/change-node.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export const leaveEtcd = defineStep<NodeStep>({
  kind: 'leave-etcd',
  scope: 'node',
  reads: ['etcd'],
  deadlineMs: 10 * 60_000,
  outcome: () => ({ does: ['remove its stuck etcd learner'] }),
  describe: (step) => `remove the learner ${step.node} from etcd`,
  judge,
  action: {
    // Talos tries for five minutes to remove a member.
    settleMs: 30_000,
    admit,
    run: (step, context) => changeNode(step, context, ({ session, options }) => session.etcdLeave(options)),
  },
});

function judge(step: NodeStep, observation: Observation): Judgement {
  const etcd = etcdOn(step, observation);
  if (etcd === undefined) return pending(`etcd on ${step.node} to answer`);
  if (etcd.kind === 'none') return done(`${step.node} is not a member of etcd`);
  if (etcd.kind === 'member' && !etcd.self.learner) return done(`etcd on ${step.node} is a voter after all`);
  return due(`etcd on ${step.node} to leave`);
}

/** Admits only an observed learner: this step must never remove a voter. */
function admit(step: NodeStep, observation: Observation): Admission {
  const etcd = etcdOn(step, observation);
  return etcd?.kind === 'member' && etcd.self.learner ? GO : wait(`etcd on ${step.node} to answer`);
}

function etcdOn(step: NodeStep, observation: Observation) {
  const node = nodeIn(observation, step.node);
  return node?.reached.kind === 'secure' ? valueOf(node.facts.etcd) : undefined;
}
