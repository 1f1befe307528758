/** A run as lines of a log: what has changed, and once a minute what is waited for. `--verbose` has a line for every event. */
import { renderDuration } from '../../base/duration.ts';
import type { Condition } from '../../health/condition.ts';
import type { RunEvent } from '../../lifecycle/engine/event.ts';
import { withoutNodeName } from '../../lifecycle/steps/outcome.ts';
import { kindOf } from '../../lifecycle/steps/step-kind.ts';
import { alike, boardRows } from './board.ts';
import { conditionText } from './conditions.ts';
import { nodeNames } from './node-names.ts';
import { sizeOf } from './plan-steps.ts';
import { ACCEPTED, CLUSTER_ROW, withoutPrefix, type Progress } from './progress.ts';

export const HEARTBEAT_MS = 60_000;
/** A heartbeat names so many different waits, the longest first. */
const MOST_WAITS = 3;

/** `progress` includes the event. Undefined for one that gets no line. */
export function renderEventLine(event: RunEvent, progress: Progress, isVerbose = false): string | undefined {
  const text = isVerbose || isChange(event, progress) ? describeEvent(event, progress, isVerbose) : undefined;
  if (text === undefined) return undefined;
  const isNamed = event.node !== undefined && text.startsWith(`${event.node} `);
  const who = event.step === undefined || isNamed ? '' : `${event.node ?? CLUSTER_ROW}: `;
  return `${stamp(progress, event.time)} ${who}${withoutPrefix(text, event.node)}`;
}

/** One line for all nodes; undefined while nothing is under way. */
export function renderHeartbeat(progress: Progress, now: number): string | undefined {
  const waits = alike(boardRows(progress, now).filter(({ state }) => state === 'working'))
    .toSorted((left, right) => (right.ms ?? 0) - (left.ms ?? 0))
    .map(({ names, text }) => ({ count: names.length, text: `${nodeNames(names)}: ${text}` }));
  if (waits.length === 0) return undefined;
  const more = waits.slice(MOST_WAITS).reduce((sum, { count }) => sum + count, 0);
  const texts = [
    ...waits.slice(0, MOST_WAITS).map(({ text }) => text),
    ...(more === 0 ? [] : [`${more} more at work`]),
  ];
  return `${stamp(progress, now)} ${progress.stepsDone}/${progress.stepsAll} steps; ${texts.join('; ')}`;
}

/** A failure, advice, or something that a person has to do: on a terminal it stays above the board. */
export function isLasting(event: RunEvent): boolean {
  if (event.kind !== 'step-progress') return event.kind === 'step-failed';
  return event.manual !== undefined || /^(hint:|warning:|left alone:|this takes longer)/.test(event.message);
}

function stamp({ startedAt }: Progress, time: number): string {
  return `[${renderDuration(Math.max(0, time - (startedAt ?? time))).padStart(10)}]`;
}

function isChange(event: RunEvent, { steps }: Progress): boolean {
  switch (event.kind) {
    case 'step-started': {
      const step = steps.get(event.step ?? '')?.step;
      return step === undefined || kindOf(step).action !== undefined;
    }
    case 'step-progress':
      return event.message !== ACCEPTED;
    case 'condition':
      return event.condition.isLasting === true;
    default:
      return !['plan', 'step-waiting', 'step-skipped', 'step-blocked'].includes(event.kind);
  }
}

function describeEvent(event: RunEvent, { troubles }: Progress, isVerbose: boolean): string | undefined {
  switch (event.kind) {
    case 'plan':
      return event.plan.steps.length === 0 ? undefined : sizeOf(event.plan);
    case 'step-started':
      return isVerbose ? event.description : withoutNodeName(event.description, event.node);
    case 'step-waiting':
      return `waiting for ${event.what} (${renderWait(event.sinceMs, event.expectedMs)})`;
    case 'step-progress':
      return event.message === ACCEPTED ? 'the request was accepted' : event.message;
    case 'step-done':
      return `done: ${event.evidence}`;
    case 'step-skipped':
      return `already done: ${event.evidence}`;
    case 'step-replanned':
      return `planned again: ${event.why}`;
    case 'step-blocked':
      return `not run: step ${event.by} was not done`;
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

/** A run waits for a condition that can still come true; it has failed only when the run ends without it. */
function conditionWord({ state, isLasting: isForGood }: Condition): string {
  if (state === 'succeeded') return 'OK';
  return state === 'failed' && isForGood !== true ? 'not yet' : state;
}
