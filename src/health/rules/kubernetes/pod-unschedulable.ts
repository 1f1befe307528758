import type { Rule, Detection } from '../../rule.ts';
import { namesOf, onPods } from '../../search.ts';
import type { Evidence } from '../../evidence.ts';
import { conditional } from '../../remedy.ts';

export const podUnschedulable: Rule = {
  id: 'pod-unschedulable',
  component: 'workloads',
  follows: ['machine', 'disk', 'kubelet', 'extensions', 'cni', 'node', 'workloads'],
  reads: ['pods'],
  normalDuring: ['run'],
  title: 'A pod cannot be scheduled on any node',
  why: 'The scheduler says why: taints, too little CPU or memory, or a volume on another node. Control planes run no workloads by default.',
  remedy: [
    'Add a worker, or set `scheduling: true` in the file, and run ',
    conditional('ichor apply'),
    ". Otherwise lower the pod's requests.",
  ],
  texts: { other: ['nodes are available'] },
  find: (evidence) =>
    onPods(({ reason, messages }) => (reason === 'Unschedulable' ? messages : []))(evidence, () => true).map(
      (seen) => ({ ...seen, involves: namesOf(evidence.nodes), ...withTaints(seen, evidence) }),
    ),
};

/** Adds the taints' names to the evidence, since the scheduler's message gives only a count. */
function withTaints(seen: Detection, { nodes }: Evidence): Partial<Detection> {
  const tainted = nodes.flatMap(({ name, isControlPlane, facts }) =>
    isControlPlane ? [] : (facts.kubernetesNode?.taints ?? []).map((key) => `${name} has the taint ${key}`),
  );
  if (tainted.length === 0 || !seen.evidence.some((line) => line.includes('untolerated taint'))) return {};
  return {
    evidence: [...seen.evidence, ...tainted],
    remedy: 'Remove the taint, give the pod a toleration for it, or make room on another node.',
  };
}
