import { timeText } from '../../../backup/names.ts';
import { withMore } from '../../combined-verdict.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { whyVolumesUnknown } from '../unread.ts';

export const volumeNotRestored: Rule = {
  id: 'volume-not-restored',
  component: 'upkeep',
  reads: ['upkeep'],
  title: 'A PVC has a backup, and was not restored',
  why: 'Its folder is new, as after a rebuild or on a new disk, so the application runs without its former files.',
  remedy: [
    'Run ',
    conditional('ichor restore --volumes all'),
    '. If you do not want the former files, delete their history (docs/guide/volume-restore.md).',
  ],
  severity: 'warning',
  whyUnknown: whyVolumesUnknown,
  find: onCluster(({ volumeBackups }) => {
    const evidence = (volumeBackups?.claims ?? [])
      .flatMap(({ claim, unrestored }) => (unrestored ? `${claim} (backup of ${timeText(unrestored.takenAt)})` : []))
      .toSorted();
    const names = withMore(evidence.slice(0, 3).join('; '), Math.max(evidence.length - 2, 1));

    return (
      evidence.length > 0 && { evidence, summary: () => `These PVCs have a backup, and were not restored: ${names}.` }
    );
  }),
};
