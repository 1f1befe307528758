/** Says what a run has changed. A guard knows only its own step or round, so the run has the last word on its sentence. */
import type { StepOutcome } from '../engine/engine.ts';
import { nodesText } from '../plan/pending-text.ts';
import { revertIdOf } from '../step/revert-change.ts';
import { onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Ending } from './operation.ts';
import { LATER_NODES_UNCHANGED, NOTHING_CHANGED, RUN_CHANGED_NOTHING } from '../../../base/no-change.ts';

/** Returns false for a step that only waits, tests or takes a backup. */
export function makesChange(step: Step): boolean {
  return step.impact !== 'none' && !onlyWaits(step) && traitsOf(step).isPrecaution !== true;
}

/** Returns a clause such as `changed cp-1, w-1` for a closing line. It is empty if no step has changed anything. */
export function changedClause(outcomes: readonly StepOutcome[]): readonly string[] {
  const steps = outcomes.flatMap(({ kind, step }) => (kind === 'done' && makesChange(step) ? step : []));

  return steps.length === 0 ? [] : [`changed ${subjectsText(steps)}`];
}

/** Corrects a hint's claim that nothing was changed. `called` has the steps whose calls were accepted, or may have arrived. */
export function withChangesNamed(ending: Ending, outcomes: readonly StepOutcome[], called: ReadonlySet<Step>): Ending {
  const claim = [NOTHING_CHANGED, RUN_CHANGED_NOTHING, LATER_NODES_UNCHANGED].find((text) =>
    ending.hint?.includes(text),
  );
  if (ending.hint === undefined || claim === undefined) return ending;

  const done = outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : []));
  const wiping = done.filter((step) => erases(step) && step.node !== undefined);

  // The step that has failed speaks for itself: it may have taken its own call back.
  const failed = outcomes.find((outcome) => outcome.kind === 'failed' && outcome.error === ending.error)?.step;
  const isReverted = (step: Step): boolean =>
    traitsOf(step).takesChangeBack === true || done.some(({ id }) => id === revertIdOf(step));
  const changing = [...called].filter((step) => step !== failed && makesChange(step) && !isReverted(step));
  if (wiping.length + changing.length === 0) return ending;

  const did = wiping.length > 0 ? `erased data on ${subjectsText(wiping)}` : `changed ${subjectsText(changing)}`;

  return { ...ending, hint: ending.hint.replace(claim, `This run has already ${did}.`) };
}

function erases(step: Step): boolean {
  const { wipes, destroys, resetsNode } = traitsOf(step);

  return Boolean(wipes ?? destroys ?? resetsNode);
}

function subjectsText(steps: readonly Step[]): string {
  return nodesText([...new Set(steps.flatMap(({ node }) => node ?? []))]) || 'the cluster';
}
