import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { inspect, deleteCommand } from '../../remedy.ts';

const ALLOW = [
  'Allow ingress to CoreDNS on port 53, and egress from CoreDNS. ',
  inspect('ichor doctor --probe'),
  ' shows whether lookups fail.',
];

export const dnsPolicyBlocks = defineRule({
  id: 'dns-policy-blocks',
  component: 'services',
  reads: ['objects'],
  needs: ['dnsPolicies'],
  title: 'A NetworkPolicy blocks CoreDNS traffic',
  why: 'The policy isolates CoreDNS, and no other NetworkPolicy allows its incoming queries or its egress. That has no effect if the CNI enforces no policies, or if a CNI-specific policy allows the traffic.',
  remedy: ALLOW,
  severity: 'warning',
  find: onCluster(({ dnsPolicies }) => {
    const culprits = dnsPolicies.map((name) => `NetworkPolicy ${name}`);
    const deletions = culprits.flatMap((object, index) => [
      index === 0 ? ' Or remove the policy with ' : ' and ',
      deleteCommand(object),
    ]);

    return {
      culprits,
      remedy: [...ALLOW, ...deletions, '.'],
      evidence: culprits.map((object) => `${object} selects its pods`),
    };
  }),
});
