import type { Rule } from '../../rule.ts';
import { onNodes, serviceOf } from '../../search.ts';

export const guestAgentWaits: Rule = {
  id: 'guest-agent-waits',
  component: 'extensions',
  reads: ['observation'],
  title: 'The QEMU guest agent is not running',
  why: "The agent needs both the extension in the image and the VM's agent option. The device appears only after a stop and start of the VM.",
  remedy:
    "Switch the VM's agent option on, then stop and start the VM. On metal, remove `qemu-guest-agent` from the image.",
  texts: { other: ['QEMU guest agent is not running', 'org.qemu.guest_agent.0'] },
  find: onNodes((node) => {
    const agent = serviceOf(node, 'ext-qemu-guest-agent');
    return agent?.state === 'Waiting' && { evidence: [`ext-qemu-guest-agent: ${agent.message ?? 'Waiting'}`] };
  }),
};
