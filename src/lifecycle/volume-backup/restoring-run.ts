/** Makes `apply` and `rebuild` bring back the PVCs that they lose (docs/design/41-volume-backups.md). */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { writeVolumeLosses, type DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import { runSteps, type StepOutcome } from '../core/engine/engine.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import type { Ending, Operation, Run } from '../core/runner/operation.ts';
import { draftOf } from '../core/step/draft.ts';
import type { Texts } from '../core/step/step.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { acceptLosses } from './accept-losses.ts';
import { withRestores } from './announce-restores.ts';
import { clearLocalNote, memoryOf } from './due-restores.ts';
import { leftOutText } from './left-out.ts';
import { restoreDue, type RestoreResult } from './restore-due.ts';
import { putBack } from './restore-operation.ts';
import { holdWorkloads, restoreLost, restoresOf } from './steps/run-restores.ts';
import { withRemarks } from '../core/runner/remarks.ts';
import { capitalised } from '../../base/capitalised.ts';
import { erasesCluster } from '../core/runner/claim-backups.ts';

type Performing<Facts> = Operation<Facts> & Required<Pick<Operation<Facts>, 'perform'>>;

export function restoringVolumes<Facts>(operation: Performing<Facts>): Operation<Facts> {
  return {
    ...operation,
    protectData: withRestores,
    async perform(run) {
      const memory = memoryOf(run.parts);
      const [restore] = restoreLost.among(run.steps);
      const [accept] = acceptLosses.among(run.steps);
      const steps = withoutSteps(run.steps, (step) => step !== restore && step !== accept);

      if (accept !== undefined) {
        memory.givenUp = accept.args.claims;
        if (steps.length > 0) return operation.perform({ ...run, steps });

        memory.isOver = true;
        memory.record = undefined;
        return runSteps({ ...run.engine, changes: undefined }, [accept], run.signal);
      }

      if (restore === undefined) return operation.perform(run);

      const due = restoresOf(restore);
      memory.own = due.filter(({ claim }) => !restore.args.keeps.includes(claim));

      // If the run stops before the end of this cluster, the PVCs still have their directories.
      const endsCluster = steps.some((step) => erasesCluster(step, run.input));
      await recordDue(run, endsCluster ? due.map((one) => ({ ...one, isMoved: false })) : due);

      return steps.length > 0
        ? releasingOnFailure(run, () => operation.perform({ ...run, steps }))
        : performRestores(run, due, restore.args.keeps);
    },
    async end(run) {
      const { result, isOver } = memoryOf(run.parts);
      if (!isOver) await recordDue(run, []);
      await clearLocalNote(run.parts);

      return withResult(await operation.end(run), result);
    },
  };
}

async function performRestores(run: Run, due: readonly DueRestore[], keeps: Texts): Promise<readonly StepOutcome[]> {
  const memory = memoryOf(run.parts);

  // A restore needs no revert: it saves the files that it replaces.
  const result = await restoreDue({ ...run, engine: { ...run.engine, changes: undefined } }, due, keeps);
  memory.result = result;
  if (result.outcomes.some(({ kind }) => kind !== 'done')) return result.outcomes;

  memory.own = [];
  memory.isOver = true;
  await recordDue(
    run,
    due.filter(({ claim }) => result.leftOut.some((one) => one.claim === claim && one.staysDue)),
  );

  return result.outcomes;
}

/** Makes these restores, and those that have to wait, the cluster's pending ones. The run goes by its own memory, so a failure only warns. */
async function recordDue({ parts, input, request, signal }: Run, restores: readonly DueRestore[]): Promise<void> {
  const memory = memoryOf(parts);
  if (memory.record === undefined) return;

  const { stored, waiting } = memory.record;
  const losses = { ...stored, due: [...restores, ...waiting] };
  if (isDeepStrictEqual(losses, stored)) return;

  // A plan without steps has no Lease, and the run that wrote the record may still be going on.
  await parts.lease?.acquire(input.observation, signal);

  try {
    await writeVolumeLosses(serverOf(parts.tools), losses, { signal });
    memory.record = { stored: losses, waiting };
  } catch (reason) {
    signal.throwIfAborted();
    request.onNote?.(
      `warning: the record of pending restores could not be written (${messageOf(reason)}). If this run is interrupted, \`ichor status\` shows how to restore the PVCs.`,
    );
  }
}

/** A run that fails or is stopped leaves no application stopped. Replacing what it writes meanwhile then needs a consent. */
async function releasingOnFailure(
  run: Run,
  perform: () => Promise<readonly StepOutcome[]>,
): Promise<readonly StepOutcome[]> {
  const outcomes = await perform();
  if (!run.signal.aborted && !outcomes.some(({ kind }) => kind === 'failed')) return outcomes;

  const begun = outcomes.flatMap(({ kind, step }) => (kind === 'blocked' ? [] : step));
  const workloads = [
    ...Object.keys(run.input.observation.stoppedWork?.workloads ?? {}),
    ...holdWorkloads.among(begun).flatMap(({ args }) => args.workloads),
  ];
  if (workloads.length === 0) return outcomes;

  const start = startStopped.make(draftOf(run.input), {
    args: { workloads, nodes: run.input.observation.stoppedWork?.nodes },
    because: 'the run ends before its restore',
    impact: 'live',
    waitingFor: 'the workloads to be started again',
    estimateMs: 5_000,
  });
  await putBack({ ...run, steps: [start], engine: { ...run.engine, changes: undefined } });

  return outcomes;
}

function withResult(ending: Ending, result: RestoreResult | undefined): Ending {
  if (result === undefined) return ending;

  const { restored, leftOut, unready } = result;
  const remarks = restored.length === 0 ? [] : [`restored ${restored.join(', ')}`];
  const hints = [
    ...leftOut.map(leftOutText).map((text) => `${capitalised(text.message)}. ${text.hint}`),
    ...(unready.length === 0 ? [] : [`Not ready since the restore: ${unready.join(', ')}.`]),
    ...(ending.hint === undefined ? [] : [ending.hint]),
  ];

  return { ...withRemarks(ending, remarks), ...(hints.length > 0 && { hint: hints.join('\n') }) };
}
