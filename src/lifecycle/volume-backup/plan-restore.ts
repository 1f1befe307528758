/** Plans a restore of PVCs: chooses each one's backup and node, and orders the steps. */
import { timeText } from '../../backup/names.ts';
import {
  chooseBackup,
  historiesOf,
  parseHistoryMark,
  restoreArguments,
  type BackupChoice,
} from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { groupBy } from '../../base/node-names.ts';
import { optional } from '../../base/record.ts';
import { shellWord } from '../../base/shell-word.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { takesWorkloads } from '../../spec/node-features.ts';
import { backedUpNode } from '../../spec/volume-backup.ts';
import { dataLoss } from '../core/consent/consent.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Plan } from '../core/plan/plan.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import { specOf } from '../core/step/change-node.ts';
import { draftOf, requestConsent, type Draft, type PlanInput } from '../core/step/draft.ts';
import { skipSaveToken } from '../core/step/save-claims.ts';
import type { Texts } from '../core/step/step.ts';
import type { RestoreTarget, VolumeRestoreFacts, VolumeSelection } from './read-restore.ts';
import { bindClaim } from './steps/bind-claim.ts';
import {
  fetchVolumes,
  inUseError,
  presentFilesText,
  saveReplaced,
  stopUsers,
  swapVolumes,
} from './steps/restore-steps.ts';

/** One PVC that the plan restores. */
interface Restored {
  readonly claim: string;
  readonly node: string;
  readonly backup: VolumeBackup;
  readonly isUnbound: boolean;
  /** Its folder has files, or may get them from a pod before the swap. */
  readonly isReplaced: boolean;
}

/** Throws unless every PVC that the user has named can be restored. Of a namespace or of all, those that cannot are left out with a warning. */
export function planVolumeRestore(input: PlanInput, selection: VolumeSelection, facts: VolumeRestoreFacts): Plan {
  const draft = draftOf(input);
  const choices = facts.targets.map((target) => ({ ...target, choice: choiceFor(target, selection, facts) }));
  refuseUnknownHistories(selection, facts);

  const restored: Restored[] = [];
  for (const { claim, place, choice } of choices) {
    const obstacle = place.kind === 'unusable' ? place : choice.kind === 'none' ? noBackup(selection) : undefined;

    if (obstacle !== undefined) draft.findings.push(leftOut(claim, obstacle, selection));
    else if (choice.kind === 'chosen') restored.push(restoredAt({ claim, place }, choice.backup, input, facts));
  }

  const usable = choices.filter(({ place }) => place.kind !== 'unusable');
  if (usable.some(({ choice }) => choice.kind === 'open')) throw openChoiceError(usable, selection);

  const [first] = draft.findings;
  if (restored.length === 0 && first !== undefined)
    throw new IchorError('refused', first.message, optional('hint', first.hint));
  if (facts.use.obstacles.length > 0) throw inUseError(facts.use.obstacles);

  addSteps(draft, restored, facts.use.workloads);
  return planOf(draft);
}

function choiceFor(
  { claim, place }: RestoreTarget,
  selection: VolumeSelection,
  { backups }: VolumeRestoreFacts,
): BackupChoice {
  const { time, histories: named = [] } = selection;
  const mark =
    place.kind === 'folder' && place.folder.kind === 'files' ? parseHistoryMark(place.folder.mark) : undefined;

  // A named history that had no backup at that time must not give way to another.
  const own = named.filter((id) => backups.some((backup) => backup.claim === claim && backup.history === id));
  const histories = historiesOf(backups, claim, time).filter(({ id }) => own.length === 0 || own.includes(id));

  return chooseBackup(histories, named, mark);
}

function refuseUnknownHistories({ histories = [] }: VolumeSelection, { backups, targets }: VolumeRestoreFacts): void {
  const own = backups.filter((backup) => targets.some(({ claim }) => claim === backup.claim));
  const unknown = histories.find((id) => !own.some(({ history }) => history === id));

  if (unknown !== undefined)
    throw new IchorError('not-found', `none of these PVCs has the history ${unknown}`, {
      hint: '`ichor backup list` shows the histories of each PVC.',
    });
}

interface Obstacle {
  readonly why: string;
  readonly hint: string;
}

function noBackup({ time }: VolumeSelection): Obstacle {
  return {
    why: time === undefined ? 'it has no complete backup' : `it has no complete backup up to ${timeText(time)}`,
    hint: '`ichor backup list` shows the backups of each PVC.',
  };
}

function leftOut(claim: string, { why, hint }: Obstacle, { volumes }: VolumeSelection): Finding {
  const message = `${claim} cannot be restored: ${why}`;
  if (volumes.includes(claim)) throw new IchorError('refused', message, { hint });

  return { ...byRule('volume-restore-leaves-out'), message, hint };
}

function openChoiceError(
  choices: readonly { readonly claim: string; readonly choice: BackupChoice }[],
  { time }: VolumeSelection,
): IchorError {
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
    return choice.kind === 'open' ? choice.suggested.newest : choice.backup;
  });
  const until = time === undefined ? [] : ['--time', new Date(time).toISOString()];
  const command = ['ichor', ...restoreArguments(suggested), ...until].map(shellWord).join(' ');

  return new IchorError(
    'refused',
    ['a PVC began afresh after a loss, so it has several histories:', ...lines].join('\n'),
    {
      hint: `${NOTHING_CHANGED} Choose with --history. This restores the files that were lost first: \`${command}\``,
    },
  );
}

function restoredAt(
  { claim, place }: RestoreTarget,
  backup: VolumeBackup,
  { cluster, observation }: PlanInput,
  { use }: VolumeRestoreFacts,
): Restored {
  if (place.kind === 'folder')
    return { claim, backup, node: place.node, isUnbound: false, isReplaced: place.folder.kind === 'files' };

  const open = cluster.nodes
    .map(({ name }) => name)
    .filter((name) => backedUpNode(cluster, name) !== undefined && registeredNode(name, observation)?.ready === true);
  const withWorkloads = open.filter((name) => takesWorkloads(cluster, specOf({ cluster }, name)));
  const selected = place.kind === 'unbound' ? place.node : undefined;
  const node = selected ?? open.find((name) => name === backup.node) ?? withWorkloads[0] ?? open[0];
  if (node === undefined)
    throw new IchorError('refused', `${claim} cannot be restored: no node with volume-backup is Ready`, {
      hint: '`ichor status` shows the nodes.',
    });

  // Its waiting pod starts as soon as it is bound.
  return { claim, backup, node, isUnbound: true, isReplaced: use.workloads.length > 0 };
}

function addSteps(draft: Draft, restored: readonly Restored[], workloads: Texts): void {
  const byNode = [...groupBy(restored, ({ node }) => node)];
  const nodes = byNode.map(([node]) => node);
  const claimsOf = (some: readonly Restored[]): Texts => some.map(({ claim }) => claim);

  /** The steps of one phase wait for all earlier ones. */
  const nextPhase = (estimateMs: number) => ({
    because: 'you requested the restore',
    impact: 'live' as const,
    waitsFor: draft.steps.map(({ id }) => id),
    estimateMs,
  });

  const binding = nextPhase(10_000);
  for (const { node, claim } of restored.filter(({ isUnbound }) => isUnbound))
    bindClaim.add(draft, { ...binding, node, item: claim, args: { claim }, waitingFor: `${claim} to get a folder` });

  const fetching = nextPhase(30_000);
  for (const [node, own] of byNode) {
    const backups = own.map(({ backup }) => backup.id);
    const times = own.map(({ backup }) => timeText(backup.takenAt));
    fetchVolumes.add(draft, {
      ...fetching,
      node,
      args: { claims: claimsOf(own), backups, times },
      waitingFor: 'restic',
    });
  }

  const stopped = [...new Set([...Object.keys(draft.input.observation.stoppedWork?.workloads ?? {}), ...workloads])];
  const stopping = { claims: claimsOf(restored), workloads: stopped, nodes };
  stopUsers.add(draft, { ...nextPhase(10_000), args: stopping, waitingFor: 'the pods to stop' });

  const saving = nextPhase(15_000);
  for (const [node, own] of byNode) {
    const claims = claimsOf(own.filter(({ isReplaced }) => isReplaced));
    if (claims.length > 0 && draft.input.confirmed?.has(skipSaveToken(node)) !== true)
      saveReplaced.add(draft, { ...saving, node, args: { claims }, waitingFor: 'the backup of the present files' });
  }

  const swapping = nextPhase(5_000);
  for (const [node, own] of byNode) {
    const replaced = claimsOf(own.filter(({ isReplaced }) => isReplaced));
    swapVolumes.add(draft, { ...swapping, node, args: { claims: claimsOf(own), replaced }, waitingFor: 'the swap' });

    for (const claim of replaced) {
      const loss = dataLoss(node, presentFilesText(claim));
      requestConsent(draft, { action: 'erase', subject: `pvc/${claim}`, ...loss, need: 'required' });
    }
  }

  // A killed run may have left its task on another node.
  const others = draft.input.observation.stoppedWork?.nodes.filter((node) => !nodes.includes(node));
  const starting = { workloads: stopped, nodes: others };
  startStopped.add(draft, { ...nextPhase(5_000), args: starting, waitingFor: 'the workloads to be started again' });
}
