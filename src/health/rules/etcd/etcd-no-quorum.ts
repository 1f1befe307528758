import type { Rule } from '../../rule.ts';
import { namesOf, onCluster, controlPlaneEvidence } from '../../search.ts';

export const etcdNoQuorum: Rule = {
  id: 'etcd-no-quorum',
  component: 'etcd',
  follows: ['machine', 'link', 'peers', 'disk', 'etcd-member'],
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'etcd has no quorum',
  why: 'Most of its members are down or cut off. Kubernetes and the VIP stop working, but existing pods keep running.',
  remedy:
    'Bring the other control planes back: etcd recovers by itself. If they are gone for good, `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.',
  texts: { etcd: ['etcdserver: no leader'] },
  find: onCluster(
    (evidence) =>
      !controlPlaneEvidence(evidence).some(({ facts }) => facts.etcd?.kind === 'member' && facts.etcd.healthy) && {
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: controlPlaneEvidence(evidence).flatMap(({ name, problems = [] }) =>
          problems.some(({ kind }) => kind === 'etcd-majority') ? `${name}: its member has no leader` : [],
        ),
      },
  ),
};
