/** A round that ends early still tests what it has sent. Only this run has the former configs, so no later one could take a change back. */
import type { ChangeLog } from '../engine/change-log.ts';
import { runSteps, type StepOutcome } from '../engine/engine.ts';
import { ancestorsOf } from '../plan/disruption-order.ts';
import { completesTraffic } from '../precautions/interim-probes.ts';
import { probePods } from '../precautions/probe-pods.ts';
import { affectsTraffic, isPartOfOutage } from '../precautions/with-probes.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Run } from './operation.ts';
import { BrokenError } from '../step/revert-method.ts';

/** Runs the round's closing pod test if it was blocked, by a run that winds down or by a step that has failed for a reason of its own. */
export async function withClosingTest(
  run: Run,
  log: ChangeLog,
  outcomes: readonly StepOutcome[],
): Promise<readonly StepOutcome[]> {
  if (run.signal.aborted || !isTestOwed(run, log, outcomes)) return outcomes;

  const blocked = outcomes.flatMap(({ kind, step }) => (kind === 'blocked' ? step : []));
  const tests = probePods.among(blocked).filter((step) => traitsOf(step).judgesResult);
  const results = await runSteps(
    { ...run.engine, changes: log },
    tests.map((step) => ({ ...step, waitsFor: [] })),
    run.signal,
  );

  return [...outcomes.filter(({ step }) => !tests.some(({ id }) => id === step.id)), ...results];
}

function isTestOwed({ request, steps }: Run, log: ChangeLog, outcomes: readonly StepOutcome[]): boolean {
  const failed = outcomes.flatMap(({ kind, step }) => (kind === 'failed' ? step : []));
  if (failed.length === 0) return request.windDown?.aborted === true;

  // A failed test has given its verdict, and so has a change that was sent and has failed.
  if (probePods.among(failed).length > 0 || log.revertible.some(({ step }) => failed.includes(step))) return false;
  if (outcomes.some((outcome) => outcome.kind === 'failed' && outcome.error instanceof BrokenError)) return false;

  // Traffic may have to fail while an edit is half made.
  const changed = new Set<string | undefined>([undefined, ...log.changes.map(({ step }) => step.node)]);
  const undone = outcomes.flatMap(({ kind, step }) => (kind === 'done' || kind === 'skipped' ? [] : step));
  const sent = log.changes.map(({ step }) => step);
  if (steps.some(isPartOfOutage) || undone.some((step) => changed.has(step.node) && completesTraffic(step, sent)))
    return false;

  const ancestors = ancestorsOf(steps);
  const passed = probePods.among(outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : [])));
  const isTested = (id: string): boolean => passed.some((probe) => ancestors.get(probe.id)?.has(id) === true);

  return log.revertible.some(({ step }) => affectsTraffic(step) && !isTested(step.id));
}
