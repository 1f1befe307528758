import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const cniMigrationUnfinished: Rule = {
  id: 'cni-migration-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The move away from flannel is incomplete',
  why: 'Pods on flannel and pods on the new CNI cannot reach each other, although all Nodes may be Ready.',
  remedy: ['Run ', cure('ichor apply'), ', which asks before it interrupts the pod network again.'],
  fails: 'status',
  normalDuring: ['run'],
  find: onCluster(
    ({ nodesOnFlannel }) =>
      nodesOnFlannel !== undefined && {
        evidence: [`nodes with pods on flannel: ${nodesOnFlannel.join(', ') || 'none'}`],
      },
  ),
};
