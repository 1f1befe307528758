import { onCluster } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const dnsPolicyBlocks: Rule = {
  id: 'dns-policy-blocks',
  component: 'services',
  reads: ['objects'],
  title: 'A NetworkPolicy blocks CoreDNS traffic',
  why: 'The policy isolates CoreDNS, and no other NetworkPolicy allows its incoming queries or its egress. That has no effect if the CNI enforces no policies, or if a CNI-specific policy allows the traffic.',
  remedy: [
    'Allow ingress to CoreDNS on port 53, and egress from CoreDNS. ',
    inspect('ichor doctor --probe'),
    ' shows whether lookups fail.',
  ],
  severity: 'warning',
  find: onCluster(({ kubernetes }) => ({
    evidence: (kubernetes?.dnsPolicies ?? []).map((name) => `NetworkPolicy ${name} selects its pods`),
  })),
};
