import type { Rule } from '../../rule.ts';
import { hasAlarm, etcdSizeLines } from '../../facts.ts';
import { onCluster, controlPlaneEvidence } from '../../search.ts';

export const etcdFull: Rule = {
  id: 'etcd-full',
  component: 'etcd',
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'etcd is over its quota, and the cluster rejects writes',
  why: 'etcd has raised the alarm NOSPACE. Its file grows with every change, and shrinks only by defragmentation.',
  remedy:
    'Run `ichor etcd defrag`. If the data itself is too large, raise `quota-backend-bytes` in `cluster.etcd.extraArgs`, and run `ichor apply`.',
  texts: { etcd: ['database space exceeded', 'NOSPACE'] },
  find: onCluster(
    (evidence) =>
      hasAlarm(evidence, 'NOSPACE') && {
        evidence: [
          'etcd lists the alarm NOSPACE',
          ...controlPlaneEvidence(evidence).flatMap((node) =>
            etcdSizeLines(node).map((size) => `${node.name}: ${size}`),
          ),
        ],
      },
  ),
};
