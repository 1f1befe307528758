import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const etcdUnlistedMember: Rule = {
  id: 'etcd-unlisted-member',
  part: 'etcd',
  severity: 'warning',
  reads: ['observation'],
  title: 'etcd has a member that the file lacks',
  why: 'Its machine was removed without leaving etcd. It still counts for the quorum.',
  remedy: 'Remove it with `ichor remove NAME`, or add it to the file.',
  find: inFindings('etcd-member-unnamed'),
};
