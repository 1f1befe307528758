/** Formats a run as log lines: one per change, plus a heartbeat every minute. `--verbose` logs every event. */
import { CLUSTER_ROW, withoutPrefix, type Progress } from '../../app/views/progress.ts';
import { describeEvent, isWorthShowing } from '../../app/views/run-events.ts';
import { mergeSimilarRows, boardRows } from '../../app/views/run-rows.ts';
import { renderDuration } from '../../base/duration.ts';
import { nodeNames } from '../../base/node-names.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';

export const HEARTBEAT_MS = 60_000;
/** The maximum number of ongoing waits that a heartbeat line lists. The longest come first. */
const MAX_WAITS = 3;

/** Returns undefined if the event is not logged. `progress` must already include the event. */
export function renderEventLine(event: RunEvent, progress: Progress, isVerbose = false): string | undefined {
  const text = isVerbose || isWorthShowing(event, progress) ? describeEvent(event, progress, isVerbose) : undefined;
  if (text === undefined) return undefined;
  const isNamed = event.node !== undefined && text.startsWith(`${event.node} `);
  const who = event.step === undefined || isNamed ? '' : `${event.node ?? CLUSTER_ROW}: `;
  return `${elapsedPrefix(progress, event.time)} ${who}${withoutPrefix(text, event.node)}`;
}

/** Renders one progress line for all nodes. Returns undefined if nothing is in progress. */
export function renderHeartbeat(progress: Progress, now: number): string | undefined {
  const waits = mergeSimilarRows(boardRows(progress, now).filter(({ state }) => state === 'working'))
    .toSorted((left, right) => (right.ms ?? 0) - (left.ms ?? 0))
    .map(({ names, text }) => ({ count: names.length, text: `${nodeNames(names)}: ${text}` }));
  if (waits.length === 0) return undefined;
  const more = waits.slice(MAX_WAITS).reduce((sum, { count }) => sum + count, 0);
  const texts = [
    ...waits.slice(0, MAX_WAITS).map(({ text }) => text),
    ...(more === 0 ? [] : [`${more} more in progress`]),
  ];
  return `${elapsedPrefix(progress, now)} ${progress.stepsDone}/${progress.stepsAll} steps; ${texts.join('; ')}`;
}

/** True for events that stay printed above the live progress board: failures, hints and manual actions. */
export function staysAboveBoard(event: RunEvent): boolean {
  // The board and the run's result both give the reason for a refusal.
  if (event.kind !== 'step-progress') return event.kind === 'step-failed' && event.code !== 'refused';
  // A message without a step, such as waiting for the Lease, has no row on the board.
  if (event.step === undefined) return true;
  return event.manual !== undefined || event.isNotice === true;
}

function elapsedPrefix({ startedAt }: Progress, time: number): string {
  return `[${renderDuration(Math.max(0, time - (startedAt ?? time))).padStart(10)}]`;
}
