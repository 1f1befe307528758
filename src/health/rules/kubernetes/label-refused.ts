import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const labelRefused: Rule = {
  id: 'label-refused',
  component: 'node',
  produces: ['pod-unschedulable'],
  reads: ['symptoms'],
  title: 'Kubernetes rejects a node label',
  why: 'A worker may not set labels such as node-role.kubernetes.io itself. Talos then applies none of its labels and annotations.',
  settings: ['machine.nodeLabels', 'KubeNodeConfig.labels'],
  remedy: [`Remove the label from ${THE_FILE}`, thenApply(', run '), ', and set it with kubectl.'],
  texts: { apiserver: ['is not allowed to modify labels', 'is not allowed to set the following labels'] },
  find: onNodes(({ problems = [] }) => ({
    evidence: problems.flatMap(({ kind, message }) => (kind === 'label' ? message : [])),
  })),
};
