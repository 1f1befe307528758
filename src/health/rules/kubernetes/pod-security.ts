import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const podSecurity: Rule = {
  id: 'pod-security',
  component: 'workloads',
  reads: ['pods'],
  title: 'Pod Security rejects pods',
  why: 'Outside kube-system, Talos enforces the baseline level, which forbids host paths and privileged pods.',
  remedy:
    'If the workload needs host paths or privileges, run `kubectl label namespace NAME pod-security.kubernetes.io/enforce=privileged`.',
  texts: { apiserver: ['violates PodSecurity'] },
  find: onCluster(({ kubernetes }, matches) => ({
    evidence: (kubernetes?.events ?? [])
      .filter(({ message }) => matches(message))
      .map(({ object, message }) => `${object}: ${condenseMessage(message.replace(/.*(?=violates)/, ''))}`),
  })),
};
