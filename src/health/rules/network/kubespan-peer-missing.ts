import type { Rule } from '../../rule.ts';
import { nodeNamed } from '../../search.ts';
import { blameNodes } from '../paths.ts';
import { inspect } from '../../remedy.ts';
import { KUBESPAN } from '../settings.ts';

export const kubespanPeerMissing: Rule = {
  id: 'kubespan-peer-missing',
  component: 'peers',
  follows: ['machine', 'link'],
  reads: ['node-state'],
  normalDuring: ['boot', 'run'],
  severity: 'warning',
  title: 'A node cannot contact a KubeSpan peer',
  why: 'Discovery has not reported the peer or any of its endpoints, so the node never tries a handshake.',
  settings: [...KUBESPAN, 'cluster.discovery', 'DiscoveryServiceConfig'],
  remedy: [
    'Check that both nodes reach the discovery service, and that `filters.endpoints` does not exclude every address. ',
    inspect('ichor talosctl NODE -- get kubespanpeerspecs'),
    ' shows what a node knows.',
  ],
  find: (evidence) => {
    const meshed = evidence.nodes.filter(({ kubeSpanPeers }) => kubeSpanPeers !== undefined);
    const gaps = meshed.flatMap(({ name: from, kubeSpanPeers = [] }) => {
      const peers = kubeSpanPeers.map((peer) => ({ ...peer, name: nodeNamed(evidence, peer.name) }));
      // Talos reports the state of a peer without an endpoint as "unknown", never as "down".
      const tried = new Set(
        peers.flatMap(({ name, state, endpoint }) => (state === 'unknown' && endpoint === '' ? [] : name)),
      );

      return meshed.flatMap(({ name: to }) =>
        to === from || tried.has(to) ? [] : { from, to, isListed: peers.some(({ name }) => name === to) },
      );
    });

    return blameNodes(
      gaps,
      ({ from, to, isListed }) => `${from} ${isListed ? 'knows no endpoint of' : 'has not discovered'} ${to}`,
    );
  },
};
