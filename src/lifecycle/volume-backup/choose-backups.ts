/** Says which PVCs a restore takes, from which backups, and which it must leave out. Pure. */
import { createHash } from 'node:crypto';
import { timeText } from '../../backup/names.ts';
import {
  chooseBackup,
  historiesOf,
  parseHistoryMark,
  restoreArguments,
  unrestoredHistory,
  type BackupChoice,
  type HistoryMark,
} from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { UseObstacle } from '../../kubernetes/volumes/stopped-workloads.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import { coverageOf } from '../../spec/volume-backup.ts';
import { takesAnyHistory, type RestoreTarget, type VolumeRestoreFacts, type VolumeSelection } from './read-restore.ts';
import { IN_USE } from './steps/restore-steps.ts';

export interface ChosenRestore extends RestoreTarget {
  readonly backup: VolumeBackup;
  /** The history that the PVC goes on with. */
  readonly history: string;
}

interface Choice extends RestoreTarget {
  readonly choice: BackupChoice;
}

/** Throws if nothing can be restored, or if the user must choose among histories. */
export function chooseRestores(
  cluster: Cluster,
  selection: VolumeSelection,
  facts: VolumeRestoreFacts,
): { readonly chosen: readonly ChosenRestore[]; readonly findings: readonly Finding[] } {
  refuseUnknownHistories(selection, facts);

  const absent = facts.targets.filter(({ claim, place }) => place.kind === 'absent' && !isNamed(claim, selection));
  const wanted = facts.targets.filter((one) => !absent.includes(one) && isWanted(one, cluster, selection, facts));

  const leftOut: Finding[] = [];
  const choices: Choice[] = [];

  for (const target of wanted) {
    const choice = choiceFor(target, selection, facts);
    const obstacle = obstacleOf({ ...target, choice }, selection, facts);

    if (obstacle === undefined) choices.push({ ...target, choice });
    else {
      const message = `${target.claim} cannot be restored: ${obstacle.why}`;
      leftOut.push({ ...byRule('volume-restore-leaves-out'), message, hint: obstacle.hint });
    }
  }

  if (choices.some(({ choice }) => choice.kind === 'open')) throw openChoiceError(choices, selection);

  const findings = [...leftOut, ...unclaimedFindings(absent)];
  if (choices.length === 0) throw nothingToRestoreError(findings, leftOut.length > 0 || !takesOnlyLost(selection));

  const chosen = choices.flatMap(({ choice, ...target }) =>
    choice.kind === 'chosen' ? { ...target, backup: choice.backup, history: historyIn(target, choice.backup) } : [],
  );
  return { chosen, findings };
}

function isNamed(claim: string, { volumes }: VolumeSelection): boolean {
  return volumes.includes(claim);
}

function takesOnlyLost({ volumes, time }: VolumeSelection): boolean {
  return volumes.includes('all') && time === undefined;
}

/** A PVC whose folder cannot be read may be lost, so it is named. */
function isWanted(
  target: RestoreTarget,
  cluster: Cluster,
  selection: VolumeSelection,
  { backups }: VolumeRestoreFacts,
): boolean {
  const { claim, place } = target;
  if (!takesOnlyLost(selection) || isNamed(claim, selection)) return true;

  const histories = historiesOf(backups, claim);
  if (histories.some(({ id }) => selection.histories?.includes(id))) return true;
  if (coverageOf(cluster, place.kind === 'folder' ? place.node : '', { claim, path: '' }) === 'excluded') return false;

  return unrestoredHistory(histories, markOf(target)) !== undefined;
}

export function markOf({ place }: RestoreTarget): HistoryMark | undefined {
  return place.kind === 'folder' && place.folder.kind === 'files' ? parseHistoryMark(place.folder.mark) : undefined;
}

function choiceFor(target: RestoreTarget, selection: VolumeSelection, { backups }: VolumeRestoreFacts): BackupChoice {
  const { time, volumes, histories: named = [] } = selection;
  const ofNamed = backups.filter(({ history }) => named.includes(history));
  const isForeign = takesAnyHistory(selection) && !ofNamed.some(({ claim }) => claim === target.claim);
  const source = (isForeign ? ofNamed[0] : target)?.claim ?? target.claim;

  // A named history that had no backup at that time must not give way to another.
  const own = ofNamed.filter(({ claim }) => claim === source).map(({ history }) => history);
  const histories = historiesOf(backups, source, time).filter(({ id }) => own.length === 0 || own.includes(id));
  const choice = chooseBackup(histories, named, markOf(target));

  const suggested = choice.kind === 'open' && volumes.includes('all') && own.length === 0 && choice.suggested;
  return suggested ? { kind: 'chosen', backup: suggested.newest } : choice;
}

/** A copy in another PVC gets an id of its own, so that an id keeps naming one PVC's backups. */
function historyIn({ claim }: RestoreTarget, backup: VolumeBackup): string {
  if (backup.claim === claim) return backup.history;

  return createHash('sha256').update(`${claim} ${backup.id}`).digest('hex').slice(0, 8);
}

function refuseUnknownHistories(selection: VolumeSelection, { backups, targets }: VolumeRestoreFacts): void {
  const isAny = takesAnyHistory(selection);
  const own = backups.filter((backup) => isAny || targets.some(({ claim }) => claim === backup.claim));
  const unknown = selection.histories?.find((id) => !own.some(({ history }) => history === id));

  if (unknown !== undefined)
    throw new IchorError('not-found', `${isAny ? 'no PVC' : 'none of these PVCs'} has the history ${unknown}`, {
      hint: '`ichor backup list` shows the histories of each PVC.',
    });
}

const NO_CLAIM_HINT =
  'Create the PVC, or wait until GitOps creates it. `ichor restore --volumes NAMESPACE/NAME --history ID` restores into another PVC.';

function obstacleOf(
  { claim, place, choice }: Choice,
  { time }: VolumeSelection,
  { uses }: VolumeRestoreFacts,
): UseObstacle | undefined {
  if (place.kind === 'unusable') return place;
  if (place.kind === 'absent') return { why: 'the cluster has no such PVC', hint: NO_CLAIM_HINT };

  if (choice.kind === 'none')
    return {
      why: `it has no complete backup${time === undefined ? '' : ` up to ${timeText(time)}`}`,
      hint: '`ichor backup list` shows the backups of each PVC.',
    };

  const [user] = uses.flatMap(({ claims, obstacle }) => (claims.includes(claim) ? (obstacle ?? []) : []));
  return user && { why: `it is ${IN_USE}: ${user.why}`, hint: user.hint };
}

function unclaimedFindings(absent: readonly RestoreTarget[]): readonly Finding[] {
  if (absent.length === 0) return [];
  const message = `backups without a PVC: ${absent.map(({ claim }) => claim).join(', ')}`;

  return [{ ...byRule('volume-backups-unclaimed'), message, hint: NO_CLAIM_HINT }];
}

function nothingToRestoreError(findings: readonly Finding[], wasAsked: boolean): IchorError {
  const lines = findings.map(({ message }) => message);
  const hints = [...new Set(findings.flatMap(({ hint }) => hint ?? []))];

  if (!wasAsked) {
    lines.unshift('no PVC has lost its files');
    hints.unshift(`${NOTHING_CHANGED} To restore a healthy PVC from a backup, add --time or specify the PVC.`);
  }

  return new IchorError('refused', lines.join('\n'), { hint: hints.join(' ') || undefined });
}

function openChoiceError(choices: readonly Choice[], { time }: VolumeSelection): IchorError {
  const lines = choices.flatMap(({ claim, choice }) =>
    choice.kind === 'open'
      ? choice.histories.map(({ id, newest }) => {
          const facts = [`last backup ${timeText(newest.takenAt)}`, decimalSize(newest.sizeBytes), `on ${newest.node}`];
          return `  ${claim}  ${id}  ${facts.join(', ')}`;
        })
      : [],
  );
  const suggested = choices.flatMap(({ choice }) => {
    if (choice.kind === 'none') return [];
    return choice.kind === 'open' ? (choice.suggested?.newest ?? []) : choice.backup;
  });
  const until = time === undefined ? [] : ['--time', new Date(time).toISOString()];
  const command = ['ichor', ...restoreArguments(suggested), ...until].map(shellWord).join(' ');

  const advice =
    suggested.length < choices.length
      ? 'Ichor cannot tell whether files were lost between them, so look at the application’s data. Then add `--history ID`.'
      : `Choose one with --history. \`${command}\` restores the files that were lost first. If none were lost, it uses the current history.`;

  return new IchorError('refused', ['a PVC has several histories:', ...lines].join('\n'), {
    hint: `${NOTHING_CHANGED} ${advice}`,
  });
}
