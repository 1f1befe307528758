import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

const VOLUME_REMEDY =
  'Check `backup.to` and its credentials. If the password is missing or wrong, get its file from Git (docs/guide/volume-backup.md).';

const SLOW_REMEDY = 'The backup location is slow or unreachable. Run the command again to continue where it stopped.';

export const backupsUnreadable = defineRule({
  id: 'backups-unreadable',
  component: 'upkeep',
  reads: ['upkeep'],
  uses: ['volumeBackups', 'backups'],
  title: 'The backups cannot be listed',
  why: 'Their age is unknown, and a restore could not read them from this computer.',
  remedy: 'Check `backup.to` and its credentials.',
  severity: 'warning',
  find: onCluster(({ backups, volumeBackups, isStoreSlow }) => {
    const why = backups?.listed.kind === 'unread' ? backups.listed.why : volumeBackups.whyUnread;

    if (why === undefined) return false;
    if (isStoreSlow === true) return { evidence: [why], remedy: SLOW_REMEDY };

    return { evidence: [why], remedy: backups?.listed.kind !== 'unread' ? VOLUME_REMEDY : undefined };
  }),
});
