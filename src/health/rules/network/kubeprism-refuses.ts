import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const kubeprismRefuses = defineRule({
  id: 'kubeprism-refuses',
  component: 'cni',
  follows: ['api'],
  reads: ['pods'],
  needs: ['pods'],
  normalDuring: ['restart'],
  title: 'Pods cannot reach KubePrism',
  why: 'The CNI calls the API server at localhost:7445, and KubePrism is off or knows no healthy API server.',
  settings: ['machine.features.kubePrism', 'KubePrismConfig'],
  remedy: ['Remove the patch that switches KubePrism off or moves its port', thenApply(), '.'],
  texts: { other: ['127.0.0.1:7445: connect: connection refused', '[::1]:7445: connect: connection refused'] },
  find: inPods,
});
