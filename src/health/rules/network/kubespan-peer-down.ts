import { namesOf, nodeNamed } from '../../search.ts';
import { blameNodes } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';
import { FIREWALL, KUBESPAN } from '../settings.ts';

export const kubespanPeerDown: Rule = {
  id: 'kubespan-peer-down',
  component: 'peers',
  follows: ['machine', 'link'],
  reads: ['node-state'],
  normalDuring: ['boot', 'run'],
  title: 'A KubeSpan peer is down',
  why: 'The two nodes have had no WireGuard handshake at any known endpoint, so the traffic between them is lost.',
  settings: [...FIREWALL, ...KUBESPAN],
  remedy: [
    'Allow UDP port 51820 to at least one of the two nodes. ',
    inspect('ichor talosctl NODE -- get kubespanpeerstatuses'),
    ' shows the endpoints.',
  ],
  fails: 'status',
  find: (evidence) => {
    // Ignore stale peers: discovery keeps a removed machine for 30 minutes, and lists a reinstalled machine twice.
    const down = evidence.nodes.flatMap(({ name: from, kubeSpanPeers = [] }) =>
      kubeSpanPeers.flatMap(({ name, state, endpoint }) => {
        if (state !== 'down' || kubeSpanPeers.some((twin) => twin.name === name && twin.state === 'up')) return [];
        const to = nodeNamed(evidence, name);
        return namesOf(evidence.nodes).includes(to) ? { from, to, endpoint } : [];
      }),
    );
    return blameNodes(
      down,
      ({ from, to, endpoint }) => `${from} has no handshake with ${to}${endpoint && ` at ${endpoint}`}`,
    );
  },
};
