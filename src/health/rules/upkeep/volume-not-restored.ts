import { timeText } from '../../../backup/names.ts';
import { restoreArguments } from '../../../backup/volumes/histories.ts';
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
  remedy: ['Run ', conditional('ichor restore --volumes NAMESPACE/NAME'), '.'],
  severity: 'warning',
  whyUnknown: whyVolumesUnknown,
  find: onCluster(({ volumeBackups }) => {
    const lost = (volumeBackups?.claims ?? []).flatMap(({ claim, node, unrestored }) =>
      unrestored === undefined ? [] : { claim, isAbsent: node === undefined, ...unrestored },
    );
    if (lost.length === 0) return false;

    const evidence = lost.map(
      ({ claim, takenAt, isAbsent }) => `${claim} (backup of ${timeText(takenAt)}${isAbsent ? ', not bound yet' : ''})`,
    );
    const remedy = [
      lost.some(({ isAbsent }) => isAbsent) ? 'Once the PVCs exist, run ' : 'Run ',
      conditional('ichor', ...restoreArguments(lost)),
      '. If you do not want the former files, delete their history (docs/guide/volume-backup.md).',
    ];

    return {
      evidence,
      remedy,
      summary: () => `These PVCs have a backup, and were not restored: ${evidence.join('; ')}.`,
    };
  }),
};
