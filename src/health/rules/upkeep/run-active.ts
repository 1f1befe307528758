import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const runActive: Rule = {
  id: 'run-active',
  component: 'upkeep',
  reads: ['observation'],
  title: 'An Ichor run is changing the cluster',
  why: 'The run restarts components and nodes, so some checks fail for a while.',
  remedy: 'Wait for the run to finish.',
  severity: 'warning',
  find: onCluster(
    ({ run }) =>
      run && { evidence: [run.holder], summary: () => `Another run is changing this cluster: ${run.holder}` },
  ),
};
