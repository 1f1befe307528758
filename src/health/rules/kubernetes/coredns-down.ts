import type { Rule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';

export const corednsDown: Rule = {
  id: 'coredns-down',
  part: 'workloads',
  follows: ['machine', 'images', 'kubelet', 'control-plane', 'api', 'cni', 'node'],
  reads: ['system-workloads'],
  restates: ['coredns'],
  normalDuring: ['boot', 'run'],
  title: 'No CoreDNS pod is ready',
  why: 'Pods cannot resolve any name, not even those of services.',
  remedy: '`kubectl -n kube-system describe deployment coredns` shows why.',
  find: onCluster(({ kubernetes, nodes }) => ({
    involves: namesOf(nodes),
    evidence: (kubernetes?.workloads ?? []).flatMap(({ name, ready, desired }) =>
      name === 'coredns' && ready === 0 ? `0 of ${desired} replicas are ready` : [],
    ),
  })),
};
