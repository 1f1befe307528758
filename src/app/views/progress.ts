/** The state of a run, as a pure function of its events. The board and the log are made from it. */
import type { Condition } from '../../health/condition.ts';
import { outcomeOf, withoutNodeName, type Plan, type RunEvent, type Step } from '../../lifecycle/core/index.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import { changedSettingCount, withShortSettings, wordingsOf, type Wordings } from './short-settings.ts';
import { counted } from '../../base/plural.ts';

/** Steps that belong to no single node are shown under this name. */
export const CLUSTER_ROW = 'cluster';
/** The progress message that the engine emits when a node accepts a call. */
export const ACCEPTED = 'accepted';

export interface StepProgress {
  readonly row: string;
  readonly state: 'waiting' | 'working' | 'done' | 'unproven' | 'failed' | 'blocked';
  readonly text: string;
  /** Absent for a step that no plan has announced. */
  readonly step?: Step;
  readonly wordings?: Wordings;
  readonly isRevert?: boolean;
  /** What the step's line says when it is done, unless that is its evidence. */
  readonly finished?: string;
  /** Epoch times of the step's first and latest events. */
  readonly since?: number;
  readonly until?: number;
}

export interface Progress {
  /** Lets the lines name settings by the keys of this file. A reader of the journal lacks it. */
  readonly cluster?: Cluster;
  /** Keyed by step id, in plan order. */
  readonly steps: ReadonlyMap<string, StepProgress>;
  readonly stepsDone: number;
  readonly stepsAll: number;
  readonly startedAt: number | undefined;
  /** The start time of the first step, which excludes time spent at a prompt. */
  readonly beganAt: number | undefined;
  /** The expected duration, measured from `beganAt`. */
  readonly estimateMs: number;
  /** The current state of every condition that was unmet at some point. */
  readonly troubles: ReadonlyMap<string, Condition>;
  /** The last complete observation. Cleared when a step runs. */
  readonly nodes: readonly NodeObservation[] | undefined;
  readonly isOver: boolean;
}

export const EMPTY_PROGRESS: Progress = {
  steps: new Map(),
  stepsDone: 0,
  stepsAll: 0,
  startedAt: undefined,
  beganAt: undefined,
  estimateMs: 0,
  troubles: new Map(),
  nodes: undefined,
  isOver: false,
};

export function advance(progress: Progress, event: RunEvent): Progress {
  const set = (state: StepProgress['state'], text: string): Progress => withStep(progress, event, state, text);
  const short = (text: string): string => withShortSettings(text, progress.steps.get(event.step ?? ''));

  switch (event.kind) {
    case 'run-started':
      return { ...progress, startedAt: event.time };
    case 'observed':
      return event.complete ? { ...progress, nodes: event.nodes } : progress;
    case 'plan':
      return withPlan(progress, event.plan, event.time);
    case 'step-started':
      return set('working', withoutNodeName(short(event.description), event.node));
    case 'step-waiting':
      return set('working', `waiting for ${short(event.what)}`);
    case 'step-progress':
      return event.message === ACCEPTED ? progress : set('working', event.message.split('\n', 1).join(''));
    case 'step-done': {
      if (event.isUnproven === true) return { ...set('unproven', event.evidence), stepsDone: progress.stepsDone + 1 };

      const { step, finished } = progress.steps.get(event.step ?? '') ?? {};
      const remark = step !== undefined && outcomeOf(step).impliesRestarts === true ? undefined : event.remark;
      const text = finished === undefined ? short(event.evidence) : [finished, remark ?? []].flat().join(', ');
      return { ...set('done', text), stepsDone: progress.stepsDone + 1 };
    }
    case 'step-skipped':
      return { ...set('done', short(event.evidence)), stepsDone: progress.stepsDone + 1 };
    case 'step-failed':
      return set('failed', event.message);
    case 'step-replanned':
      return set('waiting', `replanned: ${event.why}`);
    case 'step-blocked':
      return set('blocked', 'skipped');
    case 'condition':
      return isConditionUnmet(event.condition) || progress.troubles.has(event.condition.name)
        ? { ...progress, troubles: new Map(progress.troubles).set(event.condition.name, event.condition) }
        : progress;
    case 'run-finished':
      return { ...progress, isOver: true };
    default:
      return progress;
  }
}

/** True if the health check has failed or is waiting. False if it has not run yet. */
function isConditionUnmet({ state }: Condition): boolean {
  return state === 'failed' || state === 'waiting';
}

/** Strips a leading node name, which the row already shows. */
export function withoutPrefix(text: string, node: string | undefined): string {
  return node !== undefined && text.startsWith(`${node}: `) ? text.slice(node.length + 2) : text;
}

function withStep(progress: Progress, event: RunEvent, state: StepProgress['state'], text: string): Progress {
  const { step: id = '', node, time } = event;
  const { step, wordings, finished, since = state === 'blocked' ? undefined : time } = progress.steps.get(id) ?? {};
  const now = {
    row: node ?? CLUSTER_ROW,
    state,
    text: withoutPrefix(text, node),
    step,
    wordings,
    finished,
    isRevert: id.startsWith('revert/'),
    since,
    until: time,
  };

  return {
    ...progress,
    steps: new Map(progress.steps).set(id, now),
    // No plan announces the steps that take a change back.
    stepsAll: progress.stepsAll + Number(/^(revert|repeat)\//.test(id) && !progress.steps.has(id)),
    beganAt: progress.beganAt ?? time,
    nodes: undefined,
  };
}

/** Applies a new plan. After replanning, completed steps stay counted and start times are kept. */
function withPlan(progress: Progress, plan: Plan, time: number): Progress {
  const steps = new Map([...progress.steps].filter(([, { state }]) => state === 'done'));
  const { cluster, nodes = [] } = progress;
  const ofNodes = new Map(nodes.map((seen) => [seen.node, cluster && wordingsOf(cluster, seen)]));

  for (const step of plan.steps) {
    const wordings = ofNodes.get(step.node ?? '');
    const since = progress.steps.get(step.id)?.since;
    const finished = finishedText(
      step,
      cluster,
      nodes.find(({ node }) => node === step.node),
    );
    steps.set(step.id, { row: step.node ?? CLUSTER_ROW, state: 'waiting', text: '', step, wordings, finished, since });
  }

  const estimateMs =
    plan.steps.length === 0 ? progress.estimateMs : time - (progress.beganAt ?? time) + plan.estimateMs;
  return { ...progress, steps, stepsAll: progress.stepsDone + plan.steps.length, estimateMs };
}

function finishedText(step: Step, cluster: Cluster | undefined, seen: NodeObservation | undefined): string | undefined {
  const { finished } = outcomeOf(step);
  if (finished?.includes('SETTINGS') !== true) return finished;

  const count = changedSettingCount(step, cluster, seen);
  return finished.replace('SETTINGS', count === 0 ? 'config' : counted(count, 'setting'));
}
