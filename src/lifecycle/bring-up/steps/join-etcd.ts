/** Waits until a control plane is an etcd voter. A learner does not count towards quorum. */
import {
  nodeIn,
  valueOf,
  type EtcdMember,
  type EtcdObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { hasEtcd, isAbandonedLearner, isVoter } from '../../../observe/facts/node-state.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { moveEndpointHint } from '../joins-at-endpoint.ts';

/** `emptyEndpoint` is a control plane without etcd, at whose address alone the node looks for the members. */
type JoinStep = NodeStep<{ emptyEndpoint?: string }>;

export const joinEtcd = defineStep<JoinStep>({
  kind: 'join-etcd',
  // Observe all control planes, because etcd admits only one learner at a time.
  scope: 'control-planes',
  reads: ['etcd'],
  // Talos tries for 30 minutes to join etcd, and for 10 minutes to promote a learner.
  deadlineMs: 30 * 60_000,
  traits: () => ({ needsComponents: ['etcd'] }),
  describe: (step) => `wait until etcd on ${step.node} is a voting member`,
  outcome: () => ({ finished: 'joined etcd' }),
  judge,
});

function judge(step: JoinStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const etcd = node.facts.etcd;
  if (etcd.kind === 'unread') return pending(`etcd on ${step.node} (${etcd.why})`);

  switch (etcd.value.kind) {
    case 'none':
      return judgeAbsent(step, etcd.value, observation);
    case 'silent':
      return pending(`etcd on ${step.node} to answer (${etcd.value.why})`, quorumHint(observation));
    case 'member':
      if (etcd.value.self.learner) return judgeLearner(step, etcd.value, observation);
      if (!etcd.value.healthy) return pending(`etcd on ${step.node} to become healthy`);
      return done(`etcd member ${etcd.value.self.id} is a healthy voting member`);
  }
}

type EtcdOfKind<Kind extends EtcdObservation['kind']> = Extract<EtcdObservation, { readonly kind: Kind }>;

function judgeAbsent(step: JoinStep, etcd: EtcdOfKind<'none'>, observation: Observation): Judgement {
  if (etcd.hasLeft)
    return { kind: 'replan', why: `its etcd has left the cluster, and starts again only when the node reboots` };

  const left = observation.nodes.find(({ facts }) => {
    const other = valueOf(facts.etcd);
    return other !== undefined && isAbandonedLearner(other, observation.at);
  });
  if (left !== undefined)
    return { kind: 'replan', why: `etcd accepts one new member at a time, and ${left.node} stays a learner` };

  const learner = learnerIn(observation);
  if (learner !== undefined)
    return pending(
      `etcd on ${step.node} to join after ${learner.hostname || 'the member that is joining'} (etcd accepts one new member at a time)`,
    );

  const problem = etcd.problem === undefined ? '' : `: ${etcd.problem}`;
  const hint = quorumHint(observation) ?? endpointHint(step, observation);
  return pending(`etcd on ${step.node} to join (service ${etcd.service}${problem})`, hint);
}

function endpointHint({ args: { emptyEndpoint } }: JoinStep, { nodes }: Observation): string | undefined {
  const voter = nodes.find(isVoter)?.node;
  if (emptyEndpoint === undefined || voter === undefined) return undefined;

  return `Without the discovery service, a node looks for etcd only at the endpoint, which is ${emptyEndpoint} and has none. ${moveEndpointHint(voter)}`;
}

function quorumHint({ nodes }: Observation): string | undefined {
  if (nodes.some(isVoter) || !nodes.some(hasEtcd)) return undefined;
  return 'etcd has no quorum, so no node can join. If the missing members are gone for good, `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.';
}

/** Finds a learner in any member's member list. */
function learnerIn({ nodes }: Observation): EtcdMember | undefined {
  return nodes
    .flatMap(({ facts }) => {
      const etcd = valueOf(facts.etcd);
      return etcd?.kind === 'member' ? etcd.members : [];
    })
    .find(({ learner }) => learner);
}

function judgeLearner(step: NodeStep, etcd: EtcdOfKind<'member'>, observation: Observation): Judgement {
  return isAbandonedLearner(etcd, observation.at)
    ? {
        kind: 'replan',
        why: 'its etcd stays a learner, because Talos stops trying to promote a learner once the node restarts. The node has to rejoin etcd',
      }
    : pending(`etcd on ${step.node} to become a voting member (${etcd.self.id} is still a learner)`);
}
