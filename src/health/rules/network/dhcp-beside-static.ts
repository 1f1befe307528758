import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { YOUR_PATCHES } from '../../file-terms.ts';

export const dhcpBesideStatic: Rule = {
  id: 'dhcp-beside-static',
  component: 'link',
  severity: 'warning',
  reads: ['node-state'],
  title: 'A link has a static address and runs DHCP too',
  why: 'The kubelet and etcd may choose the leased address, which changes.',
  settings: ['machine.network.interfaces.dhcp', 'DHCPv4Config'],
  remedy: [`Remove \`dhcp: true\` or the DHCPv4Config from ${YOUR_PATCHES}`, thenApply(), '.'],
  find: onNodes(({ config }) => ({
    evidence: (config?.links ?? []).flatMap(({ dhcp, addresses }) =>
      dhcp && addresses.some((address) => !address.includes(':'))
        ? `the link with ${addresses.join(', ')} runs DHCP`
        : [],
    ),
  })),
};
