/** Starts a step's download while the precautions before it run. It only saves time: the step's action answers for the download. */
import { monotonic } from '../../../base/system.ts';
import type { StepTools } from '../step/step-context.ts';
import { traitsOf, type StepAction } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export interface Prefetch {
  /** Joins a download that is under way, or gives a recent result. It is undefined on a second call, and if the download has failed already. */
  readonly take: () => Promise<string | undefined>;
  readonly cancel: () => void;
}

/** A prefetched image counts for this long, which is well below the hour after which Talos deletes an unused image. */
const MAX_AGE_MS = 10 * 60_000;

/** Returns the steps before which only precautions run. Any other step may be what makes a download work, such as a new registry mirror. */
export function stepsBehindPrecautions(steps: readonly Step[]): ReadonlySet<Step> {
  const precautions = new Set<string>();
  const found = new Set<Step>();

  for (const step of steps) {
    if (!step.waitsFor.every((id) => precautions.has(id))) continue;
    if (traitsOf(step).isPrecaution === true) precautions.add(step.id);
    else if (step.waitsFor.length > 0) found.add(step);
  }

  return found;
}

export function startPrefetch(
  step: Step,
  action: StepAction | undefined,
  tools: StepTools,
  signal: AbortSignal,
): Prefetch | undefined {
  if (action?.prefetch === undefined) return undefined;

  const controller = new AbortController();
  const download = action.prefetch(step, tools, AbortSignal.any([signal, controller.signal]));
  let expiresAt = Infinity;
  let isTaken = false;
  void download.then(
    () => (expiresAt = monotonic(tools.clock) + MAX_AGE_MS),
    () => (expiresAt = -Infinity),
  );

  return {
    async take() {
      if (isTaken || monotonic(tools.clock) >= expiresAt) return undefined;
      isTaken = true;
      return download;
    },
    cancel: () => controller.abort(),
  };
}
