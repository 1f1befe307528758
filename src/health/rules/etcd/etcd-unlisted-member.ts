import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { conditional } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const etcdUnlistedMember: Rule = {
  id: 'etcd-unlisted-member',
  component: 'etcd',
  severity: 'warning',
  reads: ['observation'],
  title: 'etcd has a member that is not in the cluster file',
  why: 'A machine was removed without leaving etcd. Its member still counts towards quorum.',
  settings: [],
  remedy: ['Remove the member with ', conditional('ichor remove NAME'), `, or add its node to ${THE_FILE}.`],
  find: inFindings('etcd-member-unnamed'),
};
