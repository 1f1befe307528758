import { hostOfUrl } from '../../../spec/ip.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { membersOf } from '../../facts.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { ipsOf, onNodes } from '../../search.ts';
import type { RuleEvidence } from '../../needs.ts';

export const addressChanged: Rule = {
  id: 'address-changed',
  component: 'link',
  reads: ['observation', 'node-state'],
  normalDuring: ['run'],
  title: "The node's address differs from the cluster file",
  why: 'The address was changed on the node, and the cluster still looks for the node at the old one.',
  settings: [],
  remedy: [conditional('ichor apply'), ' restores the address after you confirm.'],
  find: onNodes((node, evidence) => {
    const stale = staleAddressLines(node, evidence);
    if (stale.length === 0 || node.reached.kind !== 'secure') return false;

    const where = `at ${node.reached.address} instead of ${node.wanted.address}`;
    return {
      subject: node.name,
      summary: (nodes) => `${nodes} runs ${where}; ${stale.join(', and ')}`,
      evidence: [`it runs ${where}`, ...stale],
      remedy: [
        node.isControlPlane
          ? 'Wait until etcd has the new address, which takes about three minutes. Ichor changes no address while a member is unhealthy. Then run '
          : 'Run ',
        { ...conditional('ichor apply'), confirm: [`move:${node.name}`] },
        ' to restore the old address. To keep the new address, write it into the cluster file instead.',
      ],
    };
  }),
};

/** Who still has the file's address for a node whose config has lost it. After an edit of the file, nobody has that address yet. */
export function staleAddressLines(node: NodeEvidence, evidence: RuleEvidence): readonly string[] {
  const { name, wanted, facts } = node;
  const { address } = wanted;
  const isMoved = evidence.findings.some((one) => one.rule === 'renumbered' && one.node === name);
  if (!isMoved || address === undefined || ipsOf(node).includes(address)) return [];

  const member = membersOf(evidence).find(({ hostname }) => hostname === facts.identity?.hostname);
  const registered = facts.kubernetesNode;

  return [
    ...(member?.peerUrls.map(hostOfUrl).includes(address) === true ? [`etcd still has ${address} for its member`] : []),
    ...(registered?.ready === false && registered.internalIps.includes(address)
      ? [`its Node still has ${address}`]
      : []),
  ];
}
