import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const flannelNotStarted: Rule = {
  id: 'flannel-not-started',
  component: 'cni',
  title: 'flannel has not started on the node',
  why: 'The flannel pod writes subnet.env at startup. It needs the API server, a pod CIDR and, in a container, `br_netfilter` on the host. A removed flannel leaves its CNI config behind.',
  remedy: [inspect('ichor doctor'), ' shows why its pod fails.'],
  texts: { other: ['flannel … subnet.env … no such file'] },
};
