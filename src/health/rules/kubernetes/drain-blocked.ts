import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { namespacedName } from '../../../kubernetes/kinds/fields.ts';
import { DISRUPTION_BUDGETS } from '../../../kubernetes/kinds/workloads.ts';

export const drainBlocked = defineRule({
  id: 'drain-blocked',
  component: 'node',
  severity: 'warning',
  reads: ['pods'],
  needs: [DISRUPTION_BUDGETS],
  title: 'A PodDisruptionBudget allows no eviction while a node is cordoned',
  why: 'A drain waits until another replica is ready. With a single replica it waits forever.',
  remedy: [
    'Scale the workload up, or relax its PodDisruptionBudget. ',
    inspect('ichor reboot NODE --dry-run'),
    ' shows which ones block the drain.',
  ],
  texts: { apiserver: ["Cannot evict pod as it would violate the pod's disruption budget"] },
  find: onCluster(
    ({ nodes, podDisruptionBudgets }) =>
      nodes.some(({ facts }) => facts.kubernetesNode?.schedulable === false) && {
        evidence: podDisruptionBudgets
          .filter(({ status }) => status.expectedPods > 0 && status.disruptionsAllowed === 0)
          .map((budget) => `${namespacedName(budget)} allows 0 disruptions`),
      },
  ),
});
