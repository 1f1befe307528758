import type { Rule } from '../../rule.ts';
import { namesOf, onPods } from '../../search.ts';

export const podUnschedulable: Rule = {
  id: 'pod-unschedulable',
  part: 'workloads',
  follows: ['machine', 'disk', 'kubelet', 'extensions', 'cni', 'node', 'workloads'],
  reads: ['pods'],
  normalDuring: ['run'],
  title: 'No node can take a pod',
  why: 'The scheduler says why: taints, too little CPU or memory, or a volume on another node. Control planes take no workloads by default.',
  remedy:
    "Add a worker, or set `scheduling: true` in the file, and run `ichor apply`. Otherwise lower the pod's requests.",
  texts: { other: ['nodes are available'] },
  find: (evidence) =>
    onPods(({ reason, messages }) => (reason === 'Unschedulable' ? messages : []))(evidence, () => true).map(
      (seen) => ({ ...seen, involves: namesOf(evidence.nodes) }),
    ),
};
