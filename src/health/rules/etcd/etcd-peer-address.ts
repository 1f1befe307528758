import type { Rule } from '../../rule.ts';
import { isUp, logOf, namesOf, nodeAt, onNodes, controlPlaneEvidence } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { ETCD_SUBNETS } from '../settings.ts';
import { hostOfUrl } from '../../../spec/ip.ts';
import { membersOf } from '../../facts.ts';

export const etcdPeerAddress: Rule = {
  id: 'etcd-peer-address',
  component: 'peers',
  reads: ['connections', 'logs', 'node-state'],
  title: 'An etcd member does not have its advertised peer address',
  why: 'The member advertised an address on a network that is gone, such as a tailnet or an old DHCP lease.',
  settings: ETCD_SUBNETS,
  remedy: [
    'Bring that network back, or set `network.subnet` to the network that the control planes share',
    thenApply(),
    '.',
  ],
  find: onNodes((node, evidence) => {
    const dialled = (node.stuckConnections ?? []).flatMap(({ peer, port }) => (port === 2380 ? peer : []));
    const logged = logOf(node, 'etcd').flatMap((line) => /dial tcp ([\d.]+):2380/.exec(line)?.[1] ?? []);

    // A member that is cut off or removed still dials addresses that the others no longer list.
    const listed = membersOf(evidence).flatMap(({ peerUrls }) => peerUrls.map(hostOfUrl));
    const lost = [...new Set([...dialled, ...logged])].filter(
      (ip) => nodeAt(evidence, ip) === undefined && (listed.length === 0 || listed.includes(ip)),
    );

    return (
      controlPlaneEvidence(evidence).every((plane) => isUp(plane) && plane.addresses !== undefined) &&
      !evidence.findings.some(({ rule }) => rule === 'etcd-member-unnamed') &&
      node.facts.etcd?.kind === 'silent' && {
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: lost.map((ip) => `etcd dials ${ip}:2380, but no control plane has that address`),
      }
    );
  }),
};
