/** Formats a run as log lines: one when something is finished or needs attention, and a heartbeat every minute. `--verbose` logs every event. */
import { CLUSTER_ROW, withoutPrefix, type Progress } from '../../app/views/progress.ts';
import { describeEvent, isWorthShowing } from '../../app/views/run-events.ts';
import { mergeSimilarRows, boardRows } from '../../app/views/run-rows.ts';
import { renderDuration } from '../../base/duration.ts';
import { nodeNames } from '../../base/node-names.ts';
import { kindOf, shownActions, withoutNodeName, type RunEvent } from '../../lifecycle/core/index.ts';
import { Said } from './said.ts';

export const HEARTBEAT_MS = 60_000;
/** The maximum number of ongoing waits that a heartbeat line lists. The longest come first. */
const MAX_WAITS = 3;

/** The lines of one run. Unless it is verbose, it says nothing about a node that the screen has said already. */
export class RunLog {
  readonly #isVerbose: boolean;
  readonly #said: Said;
  /** The waits that heartbeats have described, for each node or group of nodes. */
  readonly #waits = new Map<string, string[]>();
  /** The results that were printed, each with the name of its node. */
  readonly #results = new Set<string>();

  constructor(isVerbose = false, said = new Said()) {
    this.#isVerbose = isVerbose;
    this.#said = said;
  }

  /** Returns undefined if the event is not logged. `progress` must already include the event. */
  lineOf(event: RunEvent, progress: Progress): string | undefined {
    const text = this.#isVerbose ? describeEvent(event, progress, true) : this.#newsOf(event, progress);
    if (text === undefined || text === '') return undefined;

    const name = event.node ?? CLUSTER_ROW;
    const time = elapsedPrefix(progress, event.time);
    if (event.kind === 'step-done' && !this.#isVerbose)
      return `${time} ${event.isUnproven === true ? '!' : '✓'} ${name}  ${text}`;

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
      if (waits.includes(text) || names.some((name) => this.#said.has(text, name))) return `${who}: still waiting`;

      this.#waits.set(who, [...waits, text]);
      return `${who}: ${this.#tell(text, names.length === 1 && who !== CLUSTER_ROW ? who : undefined) || 'still waiting'}`;
    });
    const more = rows.slice(MAX_WAITS).flatMap(({ names }) => names).length;
    if (more > 0) texts.push(`${more} more in progress`);

    const { stepsDone, stepsAll } = progress;
    const tally = stepsDone < stepsAll ? `${stepsDone}/${stepsAll} steps; ` : '';
    return `${elapsedPrefix(progress, now)} ${tally}${texts.join('; ')}`;
  }

  #newsOf(event: RunEvent, progress: Progress): string | undefined {
    const { node } = event;
    // The run's ending gives the hint of a failure.
    if (event.kind === 'step-failed') {
      const reason = this.#tell(withoutPrefix(event.message, node), node);
      return reason === '' ? 'FAILED' : `FAILED: ${reason}`;
    }

    const text = isWorthShowing(event) ? describeEvent(event, progress, false) : undefined;
    if (text === undefined) return undefined;
    if (event.kind === 'step-done') return this.#resultOf(event, text, progress);

    // Each task for the user is a new one, whatever its words.
    if (event.kind !== 'step-progress' || event.manual !== undefined) return text;

    const wait = this.#waits.get(node ?? CLUSTER_ROW)?.find((one) => text.includes(` ${one}`));
    return this.#tell(wait === undefined ? text : text.replace(wait, 'waiting'), node);
  }

  #tell(text: string, node: string | undefined): string {
    const news = this.#said.news(text, node);
    this.#said.add(text, node);

    return news;
  }

  /** If a notice or an earlier step has had the result, the line names the step instead. Empty if that line has been printed too. */
  #resultOf(
    { node, step: id = '', remark }: RunEvent & { kind: 'step-done' },
    result: string,
    { steps }: Progress,
  ): string {
    const isKnown = (text: string): boolean => this.#results.has(`${node}: ${text}`);
    const isSameResult = isKnown(result) || this.#said.news(result, node) === '';
    const isSameRemark = remark !== undefined && isKnown(remark);
    for (const text of [result, remark ?? []].flat()) this.#results.add(`${node}: ${text}`);

    const step = steps.get(id)?.step;
    const kind = step && kindOf(step);
    if (step === undefined || kind?.action === undefined || !isSameResult)
      return isSameRemark ? result.replace(remark, 'with the same restarts') : result;

    const line = `${shownActions(step).join(', ') || withoutNodeName(kind.describe(step), node)}: done`;
    const isThird = isKnown(line);
    this.#results.add(`${node}: ${line}`);

    return isThird ? '' : line;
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
