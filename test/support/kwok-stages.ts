/** By itself kwok ends a pod at once, and makes every Node Ready again. With these labels it does what a real kubelet does, or a dead one. */
import { parseAllDocuments } from 'yaml';

/** On a pod: it takes its whole grace period. */
export const SLOW_POD = 'test.ichor.dev/slow';
/** On a Node and its pods: the Node's state is unknown, and nothing happens to the pods any more. */
export const LOST_NODE = 'test.ichor.dev/lost';

const labelled = (label: string, operator: string) => ({ key: `.metadata.labels["${label}"]`, operator });
const stage = (name: string, kind: string, matchExpressions: readonly object[], rest: object) => ({
  apiVersion: 'kwok.x-k8s.io/v1alpha1',
  kind: 'Stage',
  metadata: { name },
  spec: { resourceRef: { apiGroup: 'v1', kind }, selector: { matchExpressions }, ...rest },
});

const UNKNOWN = {
  type: 'Ready',
  status: 'Unknown',
  reason: 'NodeStatusUnknown',
  message: 'Kubelet stopped posting node status.',
};
const IS_READY = {
  key: '.status.conditions.[] | select( .type == "Ready" ) | .status',
  operator: 'In',
  values: ['True'],
};
const OWN = [
  stage(
    'pod-delete-slowly',
    'Pod',
    [labelled(SLOW_POD, 'Exists'), { key: '.metadata.deletionTimestamp', operator: 'Exists' }],
    {
      delay: { durationFrom: { expressionFrom: '.metadata.deletionTimestamp' } },
      next: { delete: true },
    },
  ),
  stage('node-lost', 'Node', [labelled(LOST_NODE, 'Exists'), IS_READY], {
    next: { statusTemplate: JSON.stringify({ conditions: [UNKNOWN] }) },
  }),
];

/** `stock`: kwok's own stages, as YAML. */
export function kwokStages(stock: string): string {
  const stages = parseAllDocuments(stock).map((document) => document.toJS());
  for (const { metadata, spec } of stages) {
    spec.selector.matchExpressions.push(labelled(LOST_NODE, 'DoesNotExist'));
    if (metadata.name === 'pod-delete') spec.selector.matchExpressions.push(labelled(SLOW_POD, 'DoesNotExist'));
  }
  return [...stages, ...OWN].map((one) => `---\n${JSON.stringify(one)}\n`).join('');
}
