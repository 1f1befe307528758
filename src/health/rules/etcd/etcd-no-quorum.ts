import type { Rule } from '../../rule.ts';
import { namesOf, onCluster, controlPlaneEvidence } from '../../search.ts';
import { canElectLeader, PEER_CHECK_HINT } from '../../../observe/symptoms/quorum.ts';
import { lacksLeader, quorumHolders } from '../../facts.ts';
import { conditional } from '../../remedy.ts';

export const etcdNoQuorum: Rule = {
  id: 'etcd-no-quorum',
  component: 'etcd',
  follows: ['machine', 'link', 'peers', 'disk', 'etcd-member'],
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'etcd has no quorum',
  why: 'Most of its members are down or cut off. Kubernetes and the VIP stop working, but existing pods keep running.',
  remedy: [
    'Bring the other control planes back: etcd recovers by itself. If they are gone for good, ',
    conditional('ichor backup'),
    ' saves what is left, and ',
    conditional('ichor restore FILE'),
    ' starts etcd from it.',
  ],
  texts: { etcd: ['etcdserver: no leader'] },
  find: onCluster((evidence) => {
    if (quorumHolders(evidence).length > 0) return false;
    const planes = controlPlaneEvidence(evidence);
    const running = planes.filter(({ facts }) => facts.etcd?.service === 'Running');
    // The members that were too slow to answer may have a leader.
    if (running.filter((node) => !lacksLeader(node)).length > planes.length / 2) return false;
    return {
      involves: namesOf(planes),
      evidence: planes.filter(lacksLeader).map(({ name }) => `${name}: its member has no leader`),
      ...(canElectLeader(running.length, planes.length) && { remedy: PEER_CHECK_HINT }),
    };
  }),
};
