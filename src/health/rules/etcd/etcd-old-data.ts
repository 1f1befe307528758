import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const etcdOldData: Rule = {
  id: 'etcd-old-data',
  component: 'etcd-member',
  reads: ['observation'],
  finalFor: () => ['etcd'],
  title: 'The control plane already has etcd data',
  why: 'The node was bootstrapped before, or was removed from etcd and kept its data.',
  remedy: [
    'If the node is a running etcd member, nothing is wrong. Otherwise wipe only that node: ',
    conditional('ichor reset NODE EPHEMERAL --no-graceful'),
    '.',
  ],
  texts: {
    talos: ['etcd data directory is not empty'],
    etcd: ['the member has been permanently removed from the cluster'],
  },
  find: inFindings('etcd-member-removed'),
};
