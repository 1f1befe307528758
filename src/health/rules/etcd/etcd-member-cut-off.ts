import { PEER_CHECK_HINT, quorumText } from '../../../observe/symptoms/quorum.ts';
import { lacksLeader, quorumHolders } from '../../facts.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const etcdMemberCutOff: Rule = {
  id: 'etcd-member-cut-off',
  component: 'etcd',
  follows: ['machine', 'link', 'peers', 'disk', 'etcd-member'],
  reads: ['symptoms'],
  normalDuring: ['run'],
  title: 'The etcd member is cut off from the others',
  why: 'The other members have quorum, so Kubernetes works and no data is lost. The API server on this node fails until its member is back.',
  remedy: PEER_CHECK_HINT,
  texts: { etcd: ['etcdserver: no leader'] },
  find: onNodes((node, evidence) => {
    const others = quorumHolders(evidence).filter((name) => name !== node.name);
    if (!lacksLeader(node) || others.length === 0) return false;

    return {
      mayPass: true,
      summary: (nodes, isPlural) => `${nodes} ${isPlural ? 'are' : 'is'} cut off from etcd; ${quorumText(others)}`,
      evidence: ['its member has no leader', quorumText(others)],
    };
  }),
};
