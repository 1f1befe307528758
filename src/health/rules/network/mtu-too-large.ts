import type { Rule } from '../../rule.ts';
import { blockedInboundPorts, isLossy } from '../../facts.ts';
import { ipsOf, nodeAt, onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { carriesLargePackets } from '../paths.ts';
import { linkSettings } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

/** The payload size from which a packet counts as full: the smallest MTU that IPv6 allows, minus the headers. */
const FULL_PACKET = 1_200;
/** Above this, pods may well send smaller packets than their node, so the pod test says nothing about the node's. */
const USUAL_MTU = 1_500;

export const mtuTooLarge: Rule = {
  id: 'mtu-too-large',
  component: 'peers',
  follows: ['link'],
  reads: ['connections', 'node-state'],
  title: 'Large packets get lost between nodes',
  why: "Connections are established, but stall at the first full-size packet. The node's MTU is larger than the switch, the VLAN or a tunnel carries.",
  settings: linkSettings('mtu'),
  remedy: [
    `Check the MTU of the links and switch ports of both nodes. Raise it along the path, or lower \`mtu\` in ${THE_FILE}`,
    thenApply(' and run '),
    '.',
  ],
  find: onNodes((node, evidence) => {
    const own = node.addresses?.find(({ address }) => address.startsWith(`${node.wanted.address}/`))?.linkName ?? '';
    const mtu = node.links?.find(({ names }) => names.includes(own))?.mtu;

    const stalled = (node.stuckConnections ?? []).flatMap(({ local, peer, isOpen, unsentBytes, retransmits }) => {
      // Skip sockets on the VIP or a former address: they linger for minutes after the address moves. A wrong MTU still shows on the client
      // side.
      if (local !== undefined && (local === evidence.vip || !ipsOf(node).includes(local))) return [];

      const other = nodeAt(evidence, peer);
      const isBlocked =
        other === undefined ||
        other === node ||
        isLossy(node, other, evidence) ||
        ((mtu ?? USUAL_MTU) <= USUAL_MTU && carriesLargePackets(node.name, other.name, evidence)) ||
        blockedInboundPorts(other, evidence).length + blockedInboundPorts(node, evidence).length > 0;

      return isOpen && unsentBytes > FULL_PACKET && retransmits >= 3 && !isBlocked ? other.name : [];
    });

    return {
      message: new Set(stalled).size === 1 ? `Large packets get lost on the way to ${stalled[0]}` : undefined,
      involves: stalled,
      evidence: [...new Set(stalled)].map(
        (name) =>
          `data for ${name} is retransmitted but never acknowledged${mtu === undefined ? '' : `; ${own} has MTU ${mtu}`}`,
      ),
    };
  }),
};
