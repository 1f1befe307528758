/** Formats run events as text. */
import { renderDuration } from '../../base/duration.ts';
import type { Condition } from '../../health/condition.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';
import { conditionText } from './conditions.ts';
import { sizeOf } from './plan-view-input.ts';
import { ACCEPTED, withoutPrefix, type Progress } from './progress.ts';

/** The run's ending names each check that is not met. */
const QUIET_KINDS = ['plan', 'step-started', 'step-waiting', 'step-skipped', 'step-blocked', 'condition'];

/** True if the event gets a line without `--verbose`: something is finished, has failed, or needs attention. */
export function isWorthShowing(event: RunEvent): boolean {
  switch (event.kind) {
    case 'step-progress':
      return event.message !== ACCEPTED && event.isDetail !== true;
    default:
      return !QUIET_KINDS.includes(event.kind);
  }
}

/** `progress` must already include the event. */
export function describeEvent(event: RunEvent, { troubles, steps }: Progress, isVerbose: boolean): string | undefined {
  switch (event.kind) {
    case 'plan':
      return event.plan.steps.length === 0 ? undefined : sizeOf(event.plan);
    case 'step-started':
      return event.description;
    case 'step-waiting':
      return `waiting for ${event.what} (${renderWait(event.sinceMs, event.expectedMs)})`;
    case 'step-progress':
      return event.message === ACCEPTED ? 'the request was accepted' : event.message;
    case 'step-done':
      return isVerbose ? `done: ${event.evidence}` : (steps.get(event.step ?? '')?.text ?? event.evidence);
    case 'step-skipped':
      return `already done: ${event.evidence}`;
    case 'step-replanned':
      return `replanned: ${event.why}`;
    case 'step-blocked':
      return `skipped, because the step ${event.by} did not finish`;
    case 'step-failed':
      return `FAILED: ${withoutPrefix(event.message, event.node)}${event.hint === undefined ? '' : ` — ${event.hint}`}`;
    case 'condition':
      return troubles.has(event.condition.name) && event.condition.state !== 'running'
        ? `${conditionWord(event.condition)}: ${conditionText(event.condition)}`
        : undefined;
    default:
      return undefined;
  }
}

function renderWait(ms: number, expectedMs: number): string {
  return `${renderDuration(Math.max(0, ms))}${expectedMs < 1000 ? '' : ` of about ${renderDuration(expectedMs)}`}`;
}

/** Shows a temporary failure as "not yet", since the run is still waiting for the condition. */
function conditionWord({ state, isLasting: isForGood, isInProgress }: Condition): string {
  if (isInProgress) return 'in progress';
  if (state === 'succeeded') return 'OK';
  return state === 'failed' && isForGood !== true ? 'not yet' : state;
}
