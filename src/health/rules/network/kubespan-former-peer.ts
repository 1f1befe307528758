import type { Rule } from '../../rule.ts';
import { nodeNamed } from '../../search.ts';
import { blameNodes } from '../paths.ts';

export const kubespanFormerPeer: Rule = {
  id: 'kubespan-former-peer',
  component: 'peers',
  follows: ['machine', 'link'],
  reads: ['node-state'],
  title: "KubeSpan routes to a node's previous identity",
  why: 'The node was wiped without a reset, so discovery lists it twice. Its addresses are still routed to the old entry.',
  remedy: 'Wait. The discovery service drops the old entry at most 30 minutes after the wipe.',
  fails: 'status',
  find: (evidence) =>
    blameNodes(
      evidence.nodes.flatMap(({ name: from, kubeSpanPeers = [] }) =>
        kubeSpanPeers
          .filter(({ state, isUnrouted }) => state === 'up' && isUnrouted === true)
          .filter(({ name }) =>
            kubeSpanPeers.some((twin) => twin.name === name && twin.state !== 'up' && twin.isUnrouted !== true),
          )
          .map(({ name }) => ({ from, to: nodeNamed(evidence, name) })),
      ),
      ({ from, to }) => `${from} still routes traffic to the previous identity of ${to}`,
    ),
};
