import type { Rule } from '../../rule.ts';
import { namesOf, onCluster, controlPlaneEvidence } from '../../search.ts';
import { PEER_CHECK_HINT } from '../../../observe/symptoms/quorum.ts';
import { lostQuorum } from '../../lost-quorum.ts';
import { conditional } from '../../remedy.ts';

export const etcdNoQuorum: Rule = {
  id: 'etcd-no-quorum',
  component: 'etcd',
  follows: ['machine', 'link', 'peers', 'disk', 'etcd-member'],
  reads: ['symptoms'],
  title: 'etcd has no quorum',
  why: 'Most of its members are down or cut off. Kubernetes and the VIP stop working, but existing pods keep running.',
  remedy: [
    'Bring the other control planes back, and etcd recovers automatically. If they are permanently lost, ',
    conditional('ichor backup'),
    ' saves the remaining data, and ',
    conditional('ichor restore FILE'),
    ' restores it.',
  ],
  texts: { etcd: ['etcdserver: no leader'] },
  find: onCluster((evidence) => {
    const lost = lostQuorum(evidence);
    return (
      lost !== undefined && {
        message: lost.message,
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: lost.evidence,
        remedy: lost.hasEnoughMembers ? PEER_CHECK_HINT : undefined,
      }
    );
  }),
};
