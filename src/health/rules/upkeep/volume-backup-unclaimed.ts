import { withMore } from '../../combined-verdict.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { whyVolumesUnknown } from '../unread.ts';

export const volumeBackupUnclaimed: Rule = {
  id: 'volume-backup-unclaimed',
  component: 'upkeep',
  reads: ['upkeep'],
  title: 'A backup has no PVC',
  why: 'Its PVC was deleted or renamed, or is not yet created again after a rebuild.',
  remedy: [
    'Once the PVC exists, run ',
    conditional('ichor restore --volumes all'),
    '. docs/guide/volume-restore.md shows how to restore into another PVC, and how to delete a backup.',
  ],
  severity: 'warning',
  whyUnknown: whyVolumesUnknown,
  find: onCluster(({ volumeBackups }) => {
    const evidence = volumeBackups?.unclaimed ?? [];
    const names = withMore(evidence.slice(0, 3).join(', '), Math.max(evidence.length - 2, 1));

    return evidence.length > 0 && { evidence, summary: () => `Backups without a PVC: ${names}` };
  }),
};
