/** Builds the timelines of runs and network boots, from the same events that the terminal shows. */
import { BOOT_TEXTS, bootsFromNetwork, nameOfMachine } from '../../app/views/boots.ts';
import { advance, CLUSTER_ROW, EMPTY_PROGRESS, withoutPrefix, type StepProgress } from '../../app/views/progress.ts';
import { describeEvent, isWorthShowing } from '../../app/views/run-events.ts';
import { boardRows } from '../../app/views/run-rows.ts';
import { shortCommit } from '../../base/git-history.ts';
import { nodesInProse, groupBy } from '../../base/node-names.ts';
import {
  kindOf,
  makesChange,
  outcomeOf,
  withoutNodeName,
  type RunEvent,
  type RunExit,
} from '../../lifecycle/core/index.ts';
import { stuckMachine, type BootStep, type Timelines } from '../../netboot/boot/timeline.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Badge, BootsView, Lane, RunSummary, RunView, Span } from './model.ts';
import { capitalised } from '../../base/capitalised.ts';

/** The first and the last event of a run. */
export interface RunBounds {
  readonly first: RunEvent & { readonly kind: 'run-started' };
  readonly title: string | undefined;
  /** What the finished steps have changed, in sentences. */
  readonly changes?: string;
  /** The time of the first event of a step. */
  readonly beganAt: number | undefined;
  readonly isBringUp?: boolean;
  readonly last: Pick<RunEvent, 'time' | 'seq'>;
  /** The time of the last new event, on this process's clock. The run's own clock may differ. */
  readonly lastActivityAt: number;
  /** The offset from the run's clock to this process's clock. */
  readonly shiftMs: number;
  readonly finished: (RunEvent & { readonly kind: 'run-finished' }) | undefined;
}

/** A run without events for this long is presumed dead. The final health wait can last ten minutes without an event. */
const SILENCE_MS = 11 * 60_000;

const RUNNING = { word: 'running', tone: 'busy', message: '' } as const;
const WAITING = {
  word: 'waiting to start',
  tone: 'idle',
  message: 'No step has started. The plan may be waiting for an answer at its terminal.',
} as const;

const ENDINGS: Readonly<Partial<Record<RunExit, Badge>>> = {
  0: { word: 'done', tone: 'good' },
  2: { word: 'changes pending', tone: 'warning' },
  4: { word: 'refused', tone: 'warning' },
  130: { word: 'stopped', tone: 'idle' },
};

/** The last plan before the first step is the one that was approved; later ones hold what is left of it. */
export function runTitle(events: readonly RunEvent[]): string | undefined {
  const began = events.findIndex(({ step }) => step !== undefined);
  const plans = (began < 0 ? events : events.slice(0, began)).filter((event) => event.kind === 'plan');
  const approved = plans.at(-1);
  if (approved !== undefined && approved.plan.steps.length > 0) return approved.title && capitalised(approved.title);

  const isDone = events.some((event) => event.kind === 'run-finished' && event.exit === 0);
  return plans.length > 0 && isDone ? 'No changes' : undefined;
}

const VERBS = { add: 'added', remove: 'removed', upgrade: 'upgraded', change: 'changed' } as const;

/** `The run upgraded cp-1 w-1.` Each node is named once, with the greatest change. Undefined if the journal does not tell. */
export function runChanges(events: readonly RunEvent[]): string | undefined {
  const planned = new Map(
    events.flatMap((event) => (event.kind === 'plan' ? event.plan.steps : [])).map((step) => [step.id, step]),
  );
  const done = events.flatMap((event) => (event.kind === 'step-done' ? [planned.get(event.step ?? '')] : []));
  if (done.includes(undefined)) return undefined;

  const steps = done.flatMap((step) => (step !== undefined && makesChange(step) ? step : []));
  const subjects = [...groupBy(steps, (step) => (outcomeOf(step).isOfCluster ? undefined : step.node))];
  const parts = [
    ...groupBy(subjects, ([node, own]) =>
      node === undefined
        ? undefined
        : Object.entries(VERBS).find(([change]) => own.some((step) => outcomeOf(step).change === change))?.[1],
    ),
  ].flatMap(([verb, alike]) => (verb === undefined ? [] : `${verb} ${nodesInProse(alike.map(([node = '']) => node))}`));
  if (parts.length > 0) return `The run ${parts.join(', and ')}.`;

  return steps.length > 0 ? 'The run changed objects in the cluster, but no node.' : 'The run changed nothing.';
}

/** Every successful `apply` ends with "NAME is up", which tells one run from no other. Its remark stays. */
function resultText({ message, up }: NonNullable<RunBounds['finished']>, changes: string | undefined): string {
  if (up === undefined || changes === undefined) return message;

  return up.remarks.length === 0 ? changes : `${changes} Still open: ${up.remarks.join('; ')}`;
}

/** Runs hold an exclusive lock, so an unfinished run is dead once a newer one has started. */
export function runSummary(
  { first, title, changes, beganAt, isBringUp, last, finished, lastActivityAt, shiftMs }: RunBounds,
  now: number,
  isNewest: boolean,
): RunSummary {
  const head = {
    id: first.runId,
    command: first.command,
    title,
    isBringUp,
    commit: first.commit && shortCommit(first.commit),
    startedAt: first.time + shiftMs,
    beganAt: beganAt === undefined ? undefined : beganAt + shiftMs,
  };
  if (finished !== undefined)
    return {
      ...head,
      ...(ENDINGS[finished.exit] ?? { word: 'failed', tone: 'bad' }),
      endedAt: finished.time + shiftMs,
      message: resultText(finished, changes),
    };

  if (isNewest && now - lastActivityAt < SILENCE_MS)
    return { ...head, ...(title !== undefined && beganAt === undefined ? WAITING : RUNNING), endedAt: undefined };

  const message = isNewest ? 'The run was killed, or is waiting for an answer at its terminal.' : 'The run was killed.';
  return { ...head, word: 'no end recorded', tone: 'idle', endedAt: last.time + shiftMs, message };
}

const STEPS: Readonly<Record<StepProgress['state'], Badge>> = {
  unproven: { word: 'not proven', tone: 'warning' },
  waiting: { word: 'waiting', tone: 'idle' },
  working: { word: 'running', tone: 'busy' },
  done: { word: 'done', tone: 'good' },
  failed: { word: 'failed', tone: 'bad' },
  blocked: { word: 'not run', tone: 'idle' },
};
const MAX_EVENTS = 5_000;

/** Builds a run's view incrementally from a growing journal. */
export class RunViewBuilder {
  readonly #lines: RunView['events'][number][] = [];
  #progress = EMPTY_PROGRESS;
  #seq = 0;

  /** Skips events that were already processed. */
  addEvents(events: readonly RunEvent[]): void {
    for (const event of events) {
      if (event.seq <= this.#seq) continue;

      this.#seq = event.seq;
      this.#progress = advance(this.#progress, event);
      const text = isWorthShowing(event) ? describeEvent(event, this.#progress, false) : undefined;
      const tone = event.kind === 'step-failed' ? 'bad' : 'idle';

      if (text !== undefined)
        this.#lines.push({
          at: event.time,
          node: event.node ?? CLUSTER_ROW,
          text: withoutPrefix(text, event.node),
          tone,
        });
    }
  }

  view(summary: RunSummary, hint: string | undefined): RunView {
    const isOver = summary.endedAt !== undefined;
    const progress = { ...this.#progress, isOver };
    const { stepsDone, stepsAll, startedAt = 0, estimateMs } = progress;
    const shiftMs = summary.startedAt - startedAt;
    const shifted = (time: number | undefined): number | undefined => time && time + shiftMs;
    const steps = groupBy(progress.steps.values(), ({ row }) => row);
    const badgeOf = (state: StepProgress['state']): Badge =>
      isOver && state === 'working' ? { word: 'not finished', tone: 'idle' } : STEPS[state];
    const spanOf = ({ state, step, text, since, until }: StepProgress): Span => ({
      ...badgeOf(state),
      text: step === undefined ? text : withoutNodeName(kindOf(step).describe(step), step.node),
      from: state === 'waiting' ? undefined : shifted(since),
      to: state === 'working' && !isOver ? undefined : shifted(until),
    });

    return {
      ...summary,
      hint,
      stepsDone,
      stepsAll: Math.max(stepsDone, stepsAll),
      estimateMs,
      lanes: boardRows(progress, 0).map(({ names: [name = ''], state, text }) => ({
        name,
        ...badgeOf(state),
        text,
        spans: (steps.get(name) ?? []).map(spanOf),
      })),
      events: this.#lines
        .slice(-MAX_EVENTS)
        .map((line) => ({ ...line, at: line.at + shiftMs }))
        .toReversed(),
    };
  }
}

/** Badges for the final steps of a network boot. */
const FINAL_STEP_BADGES: Readonly<Partial<Record<BootStep, Badge>>> = {
  installed: { word: 'done', tone: 'good' },
  'told-disk': { word: 'done', tone: 'good' },
  maintenance: { word: 'waiting', tone: 'warning' },
  waits: { word: 'waiting', tone: 'warning' },
};

export function bootsView(timelines: Timelines, now: number, cluster?: Cluster): BootsView {
  const lanes = [...timelines.values()].flatMap((timeline): Lane[] => {
    const { steps } = timeline;
    const last = steps.at(-1);
    if (last === undefined) return [];

    const stuck = stuckMachine(timeline, now);
    // A next step is expected only if the current one can time out. An unanswered boot request, for example, cannot.
    const expectsNextStep = stuckMachine(timeline, Infinity) !== undefined;
    const badge: Badge =
      stuck !== undefined
        ? { word: 'stuck', tone: 'bad' }
        : (FINAL_STEP_BADGES[last.step] ?? (expectsNextStep ? STEPS.working : STEPS.waiting));
    const symptom = stuck?.symptom === undefined ? '' : `; see \`ichor doctor netboot ${stuck.symptom}\``;
    const spans = steps.map(({ step, time, detail }, index): Span => ({
      ...(index === steps.length - 1 ? badge : STEPS.done),
      text: `${BOOT_TEXTS[step]}${detail === undefined ? '' : ` (${detail})`}`,
      from: time,
      to: steps[index + 1]?.time ?? (badge.tone === 'busy' ? undefined : time),
    }));

    return [
      {
        name: nameOfMachine(timeline),
        ...badge,
        text: stuck === undefined ? BOOT_TEXTS[last.step] : `${stuck.why}${symptom}`,
        spans,
      },
    ];
  });
  const isInFile = cluster !== undefined && bootsFromNetwork(cluster);

  return { isInFile, lanes: lanes.toReversed() };
}
