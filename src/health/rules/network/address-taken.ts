import { ipsOf, logOf, nodeAt, onNodes, controlPlaneEvidence } from '../../search.ts';
import type { NodeEvidence } from '../../evidence.ts';
import type { Rule } from '../../rule.ts';
import type { RuleEvidence } from '../../needs.ts';

export const addressTaken: Rule = {
  id: 'address-taken',
  component: 'link',
  reads: ['connections', 'node-state'],
  quotesLogs: true,
  title: 'Another machine answers ARP for an address of the cluster',
  why: 'Traffic for the VIP or for a node goes to that machine, always or intermittently.',
  remedy:
    "Find the machine by its MAC, and give it another address. Keep the cluster's addresses out of the DHCP range.",
  find: onNodes((owner, evidence) => {
    const own = owner.links?.flatMap(({ mac }) => mac ?? []) ?? [];
    const claims = evidence.nodes.flatMap((viewer) =>
      ipsOf(owner).flatMap((ip) => {
        const mac = viewer.neighbours?.[ip];
        return viewer !== owner &&
          mac !== undefined &&
          own.length > 0 &&
          !own.includes(mac) &&
          isTaken(viewer, ip, mac, evidence)
          ? { viewer, ip, mac }
          : [];
      }),
    );

    return {
      message: `Another machine answers ARP for ${claims[0]?.ip === evidence.vip ? 'the VIP ' : ''}${claims[0]?.ip}`,
      involves: claims.map(({ viewer }) => viewer.name),
      evidence: claims.map(
        ({ viewer, ip, mac }) =>
          `${viewer.name} sends packets for ${ip} to ${mac}, which is not a MAC address of ${owner.name}`,
      ),
    };
  }),
};

/**
 * True if another machine uses this IP. An unexpected MAC alone proves nothing: the ARP entry may be stale, and with proxy ARP a router answers
 * for every node.
 */
function isTaken(viewer: NodeEvidence, ip: string, mac: string, evidence: RuleEvidence): boolean {
  const isProxied = Object.entries(viewer.neighbours ?? {}).some(
    ([other, its]) => other !== ip && its === mac && nodeAt(evidence, other) !== undefined,
  );
  if (isProxied) return false;
  if (ip === evidence.vip)
    return controlPlaneEvidence(evidence).every(({ links }) => links?.every((link) => link.mac !== mac));

  return (
    viewer.stuckConnections?.some(({ peer }) => peer === ip) === true ||
    ['etcd', 'kubelet'].some((log) => logOf(viewer, log).some((line) => line.includes(`dial tcp ${ip}:`)))
  );
}
