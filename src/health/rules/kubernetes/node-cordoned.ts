import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const nodeCordoned: Rule = {
  id: 'node-cordoned',
  component: 'node',
  reads: ['observation'],
  restates: ['nodes-schedulable'],
  title: 'The Node is cordoned',
  why: 'No new pods are scheduled on it. Somebody cordoned it, or a drain was interrupted.',
  remedy: '`ichor apply` resumes an interrupted Ichor run. Otherwise run `kubectl uncordon NODE`.',
  texts: { other: ['SchedulingDisabled'] },
  find: onNodes(
    ({ facts: { kubernetesNode } }, { run }) =>
      kubernetesNode?.schedulable === false && {
        // Talos cordons a node at shutdown, and uncordons it at the end of the next boot.
        normalDuring:
          kubernetesNode.cordonedBy === undefined ? ['boot'] : kubernetesNode.cordonedBy === run?.holder ? ['run'] : [],
        evidence: [kubernetesNode.cordonedBy === undefined ? 'not by Ichor' : `by ${kubernetesNode.cordonedBy}`],
      },
  ),
};
