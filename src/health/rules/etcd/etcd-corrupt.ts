import type { Rule } from '../../rule.ts';
import { hasAlarm } from '../../facts.ts';
import { onCluster } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';

export const etcdCorrupt: Rule = {
  id: 'etcd-corrupt',
  component: 'etcd',
  reads: ['symptoms'],
  title: "An etcd member's data is inconsistent with the other members",
  why: 'etcd has raised a CORRUPT alarm and is rejecting writes. A failing disk or memory is the usual cause.',
  settings: [],
  remedy: [
    inspect('ichor etcd alarms'),
    ' shows the member. Run ',
    conditional('ichor talosctl MEMBER -- etcd leave'),
    '. After that, run ',
    conditional('ichor talosctl OTHER_MEMBER -- etcd alarm disarm'),
    ', and rejoin the member with ',
    conditional('ichor apply'),
    '. If it is the only member, run ',
    conditional('ichor restore FILE'),
    '.',
  ],
  texts: { etcd: ['etcdserver: corrupt cluster'] },
  find: onCluster((evidence) => hasAlarm(evidence, 'CORRUPT') && { evidence: ['etcd lists the alarm CORRUPT'] }),
};
