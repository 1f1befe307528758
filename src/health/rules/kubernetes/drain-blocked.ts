import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const drainBlocked: Rule = {
  id: 'drain-blocked',
  component: 'node',
  severity: 'warning',
  reads: ['pods'],
  title: 'A PodDisruptionBudget allows no eviction while a node is cordoned',
  why: 'A drain waits until another replica is ready. With a single replica it waits forever.',
  remedy: [
    'Scale the workload up, or relax its budget. ',
    inspect('ichor reboot NODE --dry-run'),
    ' shows which budgets block the drain.',
  ],
  texts: { apiserver: ["Cannot evict pod as it would violate the pod's disruption budget"] },
  find: onCluster(
    ({ nodes, kubernetes }) =>
      nodes.some(({ facts }) => facts.kubernetesNode?.schedulable === false) && {
        evidence: (kubernetes?.tightBudgets ?? []).map((name) => `${name} allows 0 disruptions`),
      },
  ),
};
