import type { Rule } from '../../rule.ts';
import { membersOf } from '../../facts.ts';
import { controlPlaneEvidence, namesOf, onCluster } from '../../search.ts';

export const etcdTwoMembers: Rule = {
  id: 'etcd-two-members',
  component: 'etcd',
  follows: ['etcd-member'],
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'etcd has two members',
  why: 'etcd loses quorum if either member fails, so two members are less safe than one, and neither can be upgraded without an outage.',
  remedy: 'Add a third control plane.',
  texts: { talos: ['is insufficient to maintain quorum'] },
  find: onCluster((evidence) => {
    const voters = membersOf(evidence).filter(({ learner }) => !learner);
    if (voters.length !== 2) return false;

    const planes = evidence.nodes.filter(({ isControlPlane }) => isControlPlane).length;
    return {
      evidence: [voters.map(({ hostname }) => hostname).join(', ')],
      ...(planes > 2 && {
        involves: namesOf(controlPlaneEvidence(evidence)).filter(
          (name) => !voters.some(({ hostname }) => hostname === name),
        ),
        remedy: `Only two of the file's ${planes} control planes have joined. \`ichor plan\` shows what is left to do.`,
      }),
    };
  }),
};
