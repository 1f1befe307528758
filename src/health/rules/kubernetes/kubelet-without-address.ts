import { thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { ipsOf, lastQuotedLines, onNodes } from '../../search.ts';
import { NODE_IP } from '../settings.ts';

/** A node that boots has no address to choose until DHCP has answered. */
const SETTLED_MS = 15_000;

export const kubeletWithoutAddress: Rule = {
  id: 'kubelet-without-address',
  component: 'kubelet',
  follows: ['link'],
  reads: ['logs'],
  title: 'The kubelet cannot start without a node IP',
  why: "None of the node's addresses is in `nodeIP.validSubnets`. Talos also excludes addresses in the pod and Service subnets.",
  settings: NODE_IP,
  remedy: ["Change the subnets to include one of the node's addresses", thenApply(), '.'],
  texts: { talos: ['no suitable node IP found'] },
  find: onNodes((node, { at }, matches) => {
    const line = node.logs?.['controller-runtime']?.findLast(({ text }) => matches(text));
    if (node.lacksNodeIp !== true || line === undefined || (node.now ?? at) - line.at < SETTLED_MS) return false;

    return { evidence: [...lastQuotedLines([line.text]), `its addresses are ${ipsOf(node).join(', ')}`] };
  }),
};
