import { withMore } from '../../combined-verdict.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const volumeBackupUnclaimed = defineRule({
  id: 'volume-backup-unclaimed',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  needs: ['volumeBackups'],
  title: 'A backup has no PVC',
  why: 'Its PVC was deleted or renamed, or has not been recreated after a rebuild.',
  remedy: [
    'Once the PVC exists, run ',
    conditional('ichor restore --volumes all'),
    '. docs/guide/volume-restore.md shows how to restore into another PVC, and how to delete a backup.',
  ],
  severity: 'warning',
  find: onCluster(({ volumeBackups: { unclaimed: evidence = [] } }) => {
    const names = withMore(evidence.slice(0, 3).join(', '), Math.max(evidence.length - 2, 1));

    return evidence.length > 0 && { evidence, summary: () => `Backups without a PVC: ${names}` };
  }),
});
