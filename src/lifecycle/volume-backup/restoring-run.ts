/** Makes `apply` and `rebuild` bring back the PVCs that they lose (docs/design/41-volume-backups.md). */
import { memoizeByObject } from '../../base/once.ts';
import type { StepOutcome } from '../core/engine/engine.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import type { Ending, Operation, Run, RunDeps } from '../core/runner/operation.ts';
import { draftOf } from '../core/step/draft.ts';
import { withRestores } from './announce-restores.ts';
import { noteDueRestores, readDueRestores } from './due-restores.ts';
import { leftOutText } from './left-out.ts';
import { restoreDue, type RestoreResult } from './restore-due.ts';
import { putBack } from './restore-operation.ts';
import { holdWorkloads, restoreLost, restoresOf } from './steps/run-restores.ts';
import { withRemarks } from '../core/runner/remarks.ts';
import { capitalised } from '../../base/capitalised.ts';

type Performing<Facts> = Operation<Facts> & Required<Pick<Operation<Facts>, 'perform'>>;

const memoryOf = memoizeByObject<RunDeps, { result?: RestoreResult }>(() => ({}));

export function restoringVolumes<Facts>(operation: Performing<Facts>): Operation<Facts> {
  return {
    ...operation,
    protectData: withRestores,
    async perform(run) {
      const [announced] = restoreLost.among(run.steps);
      if (announced === undefined) return operation.perform(run);

      const due = restoresOf(announced);
      const steps = withoutSteps(run.steps, (step) => step !== announced);
      if (steps.length > 0) {
        await noteDueRestores(run.parts, due);
        return releasingOnFailure(run, () => operation.perform({ ...run, steps }));
      }

      // A restore needs no way back: it saves the files that it replaces.
      const result = await restoreDue({ ...run, engine: { ...run.engine, changes: undefined } }, due);
      if (result.outcomes.every(({ kind }) => kind === 'done')) await noteDueRestores(run.parts, []);
      memoryOf(run.parts).result = result;

      return result.outcomes;
    },
    async end(run) {
      if ((await readDueRestores(run.parts)).length > 0) await noteDueRestores(run.parts, []);

      return withResult(await operation.end(run), memoryOf(run.parts).result);
    },
  };
}

/** A run that fails or is stopped leaves no application stopped. The next run saves what it writes meanwhile. */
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
