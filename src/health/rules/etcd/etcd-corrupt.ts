import type { Rule } from '../../rule.ts';
import { hasAlarm } from '../../facts.ts';
import { onCluster } from '../../search.ts';

export const etcdCorrupt: Rule = {
  id: 'etcd-corrupt',
  component: 'etcd',
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: "An etcd member's data is inconsistent with the other members",
  why: 'etcd has raised the alarm CORRUPT, and rejects writes. A failing disk or memory is the usual cause.',
  remedy:
    '`ichor etcd alarms` names the member. Reset that control plane, and run `ichor apply`. Do not disarm the alarm until then.',
  texts: { etcd: ['etcdserver: corrupt cluster'] },
  find: onCluster((evidence) => hasAlarm(evidence, 'CORRUPT') && { evidence: ['etcd lists the alarm CORRUPT'] }),
};
