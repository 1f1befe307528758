import type { Rule, Transition } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { conditional, cure } from '../../remedy.ts';
import type { KubernetesNodeObservation } from '../../../observe/facts/observation.ts';

export const nodeCordoned: Rule = {
  id: 'node-cordoned',
  component: 'node',
  produces: ['pod-unschedulable', 'gpu-not-offered', 'coredns-down', 'no-cluster-dns', 'health'],
  reads: ['observation'],
  title: 'The Node is cordoned',
  why: 'No new pods are scheduled on it. Somebody cordoned it, or a drain was interrupted.',
  settings: [],
  remedy: [
    conditional('ichor apply'),
    ' resumes an interrupted Ichor run. Otherwise run ',
    conditional('kubectl uncordon NODE'),
    '.',
  ],
  texts: { other: ['SchedulingDisabled'] },
  find: onNodes(
    ({ facts: { kubernetesNode } }, { run }) =>
      kubernetesNode?.schedulable === false && {
        normalDuring: normalTimes(kubernetesNode, run?.holder),
        remedy:
          kubernetesNode.cordonedBy === undefined
            ? ['Run ', cure('kubectl uncordon', kubernetesNode.name), '.']
            : ['Run ', cure('ichor apply'), ', which finishes the interrupted run.'],
        evidence: [kubernetesNode.cordonedBy === undefined ? 'not by Ichor' : `by ${kubernetesNode.cordonedBy}`],
      },
  ),
};

/** Talos cordons a node at shutdown, and uncordons it at the end of the next boot. That can be after it reports the node as ready. */
function normalTimes(
  { cordonedBy, isCordonedByTalos }: KubernetesNodeObservation,
  holder?: string,
): readonly Transition[] {
  if (cordonedBy !== undefined) return cordonedBy === holder ? ['run'] : [];
  return isCordonedByTalos ? ['boot', 'run'] : ['boot'];
}
