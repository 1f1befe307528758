import { timeText } from '../../../backup/names.ts';
import { restoreArguments } from '../../../backup/volumes/histories.ts';
import { withMore } from '../../combined-verdict.ts';
import type { ClaimEvidence } from '../../gather/volume-backups.ts';
import { conditional, type Remedy, type RemedyCommand } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';

const RESTORE_ALL = conditional('ichor restore --volumes all');

export const volumeNotRestored = defineRule({
  id: 'volume-not-restored',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  needs: ['volumeBackups'],
  fails: 'status',
  normalDuring: ['run'],
  title: 'A PVC has a backup, but was not restored',
  why: 'Its directory is new or empty, as after a rebuild or on a new disk, so the application lacks its previous files.',
  settings: [],
  remedy: remedyWith(RESTORE_ALL),
  find({ volumeBackups: { claims, hasAcceptedLoss } }) {
    const lost = claims.filter(({ unrestored, excuse }) => unrestored !== undefined && excuse === undefined);
    const refilled = claims.filter(({ excuse }) => excuse === 'refilled');

    // `all` would also replace the files of the PVCs that are fine as they are.
    const isAll = hasAcceptedLoss !== true && (lost.length === 0 || refilled.length === 0);
    const remedyFor = (some: readonly ClaimEvidence[]): Remedy => remedyWith(isAll ? RESTORE_ALL : restoreOf(some));

    const detections: readonly Detection[] = [
      { ...describe(lost, 'and were not restored'), remedy: remedyFor(lost) },
      {
        ...describe(refilled, 'and were left for their application to refill'),
        remedy: remedyFor(refilled),
        subject: 'refilled',
        severity: 'warning',
      },
    ];

    return detections.filter(({ evidence }) => evidence.length > 0);
  },
});

function remedyWith(restore: RemedyCommand): Remedy {
  return [
    'Run ',
    restore,
    '. To continue without those files and keep their backups, run ',
    { ...conditional('ichor apply'), confirm: ['skip:volume-restore'] },
    '.',
  ];
}

function restoreOf(claims: readonly ClaimEvidence[]): RemedyCommand {
  const chosen = claims.flatMap(({ claim, unrestored }) => (unrestored ? { claim, history: unrestored.history } : []));

  return conditional('ichor', ...restoreArguments(chosen));
}

function describe(claims: readonly ClaimEvidence[], state: string): Pick<Detection, 'evidence' | 'summary'> {
  const evidence = claims
    .flatMap(({ claim, unrestored }) => (unrestored ? `${claim} (backup of ${timeText(unrestored.takenAt)})` : []))
    .toSorted();
  const names = withMore(evidence.slice(0, 3).join('; '), Math.max(evidence.length - 2, 1));

  return { evidence, summary: () => `These PVCs have a backup, ${state}: ${names}.` };
}
