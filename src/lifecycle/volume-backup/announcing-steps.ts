/** Places the steps that announce a restore, or its acceptance as a loss, among a plan's other steps. Pure. */
import { timeText } from '../../backup/names.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { groupBy } from '../../base/node-names.ts';
import { whyNoLease } from '../core/engine/run-lease.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import { resumeGitOps } from '../core/precautions/resume-gitops.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import { draftOf, type PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step, Texts } from '../core/step/step.ts';
import { acceptLosses } from './accept-losses.ts';
import type { PlannedRestore } from './decide-restore.ts';
import { backupFor } from './due-restores.ts';
import { argumentsOf, holdWorkloads, recordRestores, restoreLost } from './steps/run-restores.ts';

interface Setting {
  readonly input: PlanInput;
  readonly backups: readonly VolumeBackup[];
  readonly endsCluster: boolean;
}

export function withRestoreSteps(
  planned: readonly Step[],
  restores: readonly PlannedRestore[],
  { input, backups, endsCluster }: Setting,
): readonly Step[] {
  // The restore itself starts what an earlier round has held back.
  let steps = withoutSteps(planned, ({ kind }) => kind !== startStopped.kind && kind !== resumeGitOps.kind);

  // The install of an add-on may wait for a sync, which a paused GitOps never makes.
  const canHold =
    !endsCluster && whyNoLease(input.observation) === undefined && !steps.some((step) => traitsOf(step).addon);
  for (const [id, own] of groupBy(canHold ? restores : [], ({ loss }) => loss?.step.id))
    steps = withHold(steps, id, [...new Set(own.flatMap(({ workloads = [] }) => workloads))], input);

  if (!endsCluster && input.observation.kubernetes.kind === 'unread') steps = withRecordStep(steps, restores, input);

  const timeOf = (restore: PlannedRestore): string => {
    const backup = restore.loss?.isSavedFirst === true ? undefined : backupFor(restore, backups);
    if (restore.loss?.survives) return 'its files on the disk';

    return backup === undefined ? 'its last backup' : timeText(backup.takenAt);
  };
  const restore = restoreLost.make(draftOf(input), {
    args: {
      ...argumentsOf(restores),
      times: restores.map(timeOf),
      keeps: restores.flatMap(({ claim, keepsFiles }) => (keepsFiles ? claim : [])),
    },
    because: 'this run or an interrupted one erases the files of these PVCs',
    impact: 'live',
    waitsFor: steps.map(({ id }) => id),
    waitingFor: 'the restore of the PVCs',
    estimateMs: 60_000,
  });

  return [...steps, restore];
}

/** The workloads run until the step that loses their PVCs is next. */
function withHold(
  steps: readonly Step[],
  id: string | undefined,
  workloads: readonly string[],
  input: PlanInput,
): readonly Step[] {
  if (workloads.length === 0) return steps;

  return steps.flatMap((step) => {
    if (step.id !== id) return step;

    const hold = holdWorkloads.make(draftOf(input), {
      item: id,
      args: { workloads },
      because: 'they would start without their files',
      impact: 'live',
      waitsFor: step.waitsFor,
      waitingFor: 'the workloads to be scaled down',
      estimateMs: 2_000,
    });

    return [hold, { ...step, waitsFor: [...step.waitsFor, hold.id] }];
  });
}

/** A new cluster gets the record before any add-on, and so before GitOps starts an application. */
function withRecordStep(
  steps: readonly Step[],
  restores: readonly PlannedRestore[],
  input: PlanInput,
): readonly Step[] {
  const addons = steps.filter((step) => traitsOf(step).addon);
  const [first] = addons;
  if (first === undefined) return steps;

  const record = recordRestores.make(draftOf(input), {
    args: argumentsOf(restores),
    because: 'any computer can then finish the restore',
    impact: 'live',
    waitsFor: first.waitsFor,
    waitingFor: 'the pending restore to be recorded',
    estimateMs: 1_000,
  });

  return steps.flatMap((step) => {
    const later = addons.includes(step) ? { ...step, waitsFor: [...step.waitsFor, record.id] } : step;
    return step === first ? [record, later] : later;
  });
}

export function withAcceptStep(steps: readonly Step[], claims: Texts, input: PlanInput): readonly Step[] {
  const accept = acceptLosses.make(draftOf(input), {
    args: { claims },
    because: 'you have skipped the restore',
    impact: 'live',
    waitsFor: steps.map(({ id }) => id),
    waitingFor: 'the loss to be recorded',
    estimateMs: 1_000,
  });

  return [...steps, accept];
}
