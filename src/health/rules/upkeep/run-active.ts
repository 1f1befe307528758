import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const runActive: Rule = {
  id: 'run-active',
  part: 'upkeep',
  reads: ['observation'],
  title: 'A run of Ichor is changing the cluster',
  why: 'It restarts components and nodes, so some checks fail for a while.',
  remedy: 'Wait until it has ended.',
  severity: 'warning',
  find: onCluster(
    ({ run }) =>
      run && { evidence: [run.holder], summary: () => `Another run changes this cluster now: ${run.holder}` },
  ),
};
