import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const cniMigrationUnfinished = defineRule({
  id: 'cni-migration-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  needs: ['nodesOnFlannel'],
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
});
