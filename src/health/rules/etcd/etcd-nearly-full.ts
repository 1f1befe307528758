import type { Rule } from '../../rule.ts';
import { hasAlarm, sizeOf } from '../../facts.ts';
import { onNodes } from '../../search.ts';

export const etcdNearlyFull: Rule = {
  id: 'etcd-nearly-full',
  part: 'etcd',
  severity: 'warning',
  title: 'etcd is near its quota',
  why: 'At the quota the cluster stops taking writes.',
  remedy: 'Run `ichor etcd defrag`.',
  find: onNodes(
    (node, evidence) =>
      !hasAlarm(evidence, 'NOSPACE') &&
      (node.etcd?.sizeBytes ?? 0) > 0.8 * (node.config?.etcdQuotaBytes ?? Infinity) && { evidence: sizeOf(node) },
  ),
};
