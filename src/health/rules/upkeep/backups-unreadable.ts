import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const backupsUnreadable: Rule = {
  id: 'backups-unreadable',
  component: 'upkeep',
  reads: ['upkeep'],
  title: 'The backups cannot be listed',
  why: 'Their age is unknown, and a restore could not read them from this computer.',
  remedy: 'Check `backup.to` and its credentials.',
  severity: 'warning',
  find: onCluster(({ backups, volumeBackups }) => {
    const why = backups?.listed.kind === 'unread' ? backups.listed.why : volumeBackups?.whyUnread;

    return why !== undefined && { evidence: [why] };
  }),
};
