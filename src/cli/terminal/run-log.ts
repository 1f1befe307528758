/** Formats a run as log lines: one when something is finished or needs attention, and a heartbeat every minute. `--verbose` logs every event. */
import { CLUSTER_ROW, withoutPrefix, type Progress } from '../../app/views/progress.ts';
import { describeEvent, isWorthShowing } from '../../app/views/run-events.ts';
import { mergeSimilarRows, boardRows } from '../../app/views/run-rows.ts';
import { renderDuration } from '../../base/duration.ts';
import { nodeNames } from '../../base/node-names.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';

export const HEARTBEAT_MS = 60_000;
/** The maximum number of ongoing waits that a heartbeat line lists. The longest come first. */
const MAX_WAITS = 3;

/** The lines of one run. It remembers what it has said about each node, and does not say that again. */
export class RunLog {
  readonly #isVerbose: boolean;
  readonly #said = new Map<string, string[]>();
  /** The waits that heartbeats have described, for each node or group of nodes. */
  readonly #waits = new Map<string, string[]>();

  constructor(isVerbose = false) {
    this.#isVerbose = isVerbose;
  }

  /** Returns undefined if the event is not logged. `progress` must already include the event. */
  lineOf(event: RunEvent, progress: Progress): string | undefined {
    const whole = this.#textOf(event, progress);
    if (whole === undefined || (!this.#isVerbose && this.#isRepeat(event, whole))) return undefined;

    const name = event.node ?? CLUSTER_ROW;
    const known =
      event.kind === 'step-progress' ? this.#waits.get(name)?.find((wait) => whole.includes(` ${wait}`)) : undefined;
    const text = known === undefined ? whole : whole.replace(known, 'waiting');
    const time = elapsedPrefix(progress, event.time);
    if (event.kind === 'step-done' && !this.#isVerbose) return `${time} ✓ ${name}  ${text}`;

    const isNamed = event.node !== undefined && text.startsWith(`${event.node} `);
    const who = event.step === undefined || isNamed ? '' : `${name}: `;
    return `${time} ${who}${withoutPrefix(text, event.node)}`;
  }

  /** One line for all that is in progress. A wait that an earlier line has described is only named. Undefined if nothing is in progress. */
  heartbeat(progress: Progress, now: number): string | undefined {
    const rows = mergeSimilarRows(boardRows(progress, now).filter(({ state }) => state === 'working')).toSorted(
      (left, right) => (right.ms ?? 0) - (left.ms ?? 0),
    );
    if (rows.length === 0) return undefined;

    const texts = rows.slice(0, MAX_WAITS).map(({ names, text }) => {
      const who = nodeNames(names);
      const waits = this.#waits.get(who) ?? [];
      if (waits.includes(text) || names.some((name) => this.#hasSaid(name, text))) return `${who}: still waiting`;

      this.#waits.set(who, [...waits, text]);
      return `${who}: ${text}`;
    });
    const more = rows.slice(MAX_WAITS).flatMap(({ names }) => names).length;
    if (more > 0) texts.push(`${more} more in progress`);

    const { stepsDone, stepsAll } = progress;
    const tally = stepsDone < stepsAll ? `${stepsDone}/${stepsAll} steps; ` : '';
    return `${elapsedPrefix(progress, now)} ${tally}${texts.join('; ')}`;
  }

  #textOf(event: RunEvent, progress: Progress): string | undefined {
    if (this.#isVerbose) return describeEvent(event, progress, true);
    // The run's ending gives the hint of a failure.
    if (event.kind === 'step-failed') return `FAILED: ${withoutPrefix(event.message, event.node)}`;

    return isWorthShowing(event) ? describeEvent(event, progress, false) : undefined;
  }

  /** Each step that ends gets its line, unless its own notice has just said the same. So does each task for the user. */
  #isRepeat(event: RunEvent, text: string): boolean {
    if (event.kind === 'step-done') return this.#hasSaid(event.step ?? '', text);
    if (event.kind !== 'step-progress' || event.manual !== undefined) return false;

    const name = event.node ?? CLUSTER_ROW;
    const isRepeat = this.#said.get(name)?.includes(text) === true;
    for (const key of [name, event.step ?? '']) this.#said.set(key, [...(this.#said.get(key) ?? []), text]);
    return isRepeat;
  }

  #hasSaid(key: string, text: string): boolean {
    return this.#said.get(key)?.some((line) => line.includes(text)) === true;
  }
}

/** True for events that stay printed above the live progress board: failures, hints and manual actions. */
export function staysAboveBoard(event: RunEvent): boolean {
  if (event.kind !== 'step-progress') return event.kind === 'step-failed';
  // A message without a step, such as waiting for the Lease, has no row on the board.
  if (event.step === undefined) return true;
  return event.manual !== undefined || event.isNotice === true;
}

function elapsedPrefix({ startedAt }: Progress, time: number): string {
  return `[${renderDuration(Math.max(0, time - (startedAt ?? time))).padStart(10)}]`;
}
