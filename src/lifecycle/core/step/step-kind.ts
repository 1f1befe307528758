/**
 * Defines the interface between the engine and a step kind: the facts it reads, when it is done, when it may act, and its action. Judging
 * is pure, so "done" is always based on an observation.
 */
import { IchorError, type IchorErrorCode } from '../../../base/errors.ts';
import { counted } from '../../../base/plural.ts';
import type { ConfigObservation, FactName, NodeObservation, Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { ActionOutcome, StepContext, StepTools } from './step-context.ts';
import { buildStep, type Draft, type Sketch } from './draft.ts';
import { withoutNodeName, type Outcome } from './outcome.ts';
import type { Step } from './step.ts';
import { TRAITS_OF_IMPACT, type Traits } from './traits.ts';
import type { Report } from '../../../base/report.ts';
import type { OpenNode } from './change-node.ts';

/**
 * A scope names the nodes to observe for a step. Disruptive steps use `node-and-control-planes`, since the quorum check
 * needs the other members.
 */
export type Scope = 'node' | 'control-planes' | 'all' | 'node-and-control-planes';

export type Judgement =
  /** `remark` is the end of the evidence, if a run prints that even after the outcome's `finished`. */
  | { readonly kind: 'done'; readonly evidence: string; readonly remark?: string; readonly steady?: Steadiness }
  /** The step is not done. `hint` says what to check if the wait does not end. */
  | {
      readonly kind: 'pending';
      readonly waitingFor: string;
      readonly hint?: string;
      /** Follows `hint`, unless the machine boots from the network. */
      readonly isoHint?: string;
      /** The step fails after waiting this long for the same reason. If absent, only the step's deadline applies. */
      readonly patienceMs?: number;
      /** The node itself reports a fault, so a timeout counts as a failure and not as a missed deadline. */
      readonly isFault?: true;
      /** The step waits for a DaemonSet that selects no node. */
      readonly runsNowhere?: true;
      /** The observation shows that the step's call has not taken effect. Only then is the call made, or made again. */
      readonly isDue?: true;
    }
  /** Waiting will not help, but a new plan will, so the run replans. */
  | { readonly kind: 'replan'; readonly why: string }
  | {
      readonly kind: 'failed';
      readonly code: IchorErrorCode;
      readonly message: string;
      readonly hint?: string;
      /** Appends the step's last wait reason to the message. */
      readonly saysLastWait?: true;
    };

/** Describes a stabilisation period: the step must be judged done for `ms`, with an unchanged `mark`. */
export interface Steadiness {
  /** Replaces `ms` if a test follows the step, which watches the node meanwhile. */
  readonly testedMs?: number;
  readonly ms: number;
  readonly waitingFor: string;
  /** Changes if the watched component restarts between two observations. */
  readonly mark: string;
}

/** This says whether the step may act in the observed state. */
export type Admission =
  | { readonly kind: 'go' }
  | { readonly kind: 'wait'; readonly waitingFor: string; readonly hint?: string };

/** An obstacle is a reason to refuse a step. Without a rule of its own, it is reported as `would-be-refused`. */
export type Obstacle = Pick<Finding, 'message' | 'hint'> & Partial<Pick<Finding, 'rule'>>;

export interface ObstacleContext extends Pick<
  StepContext,
  'cluster' | 'reach' | 'addons' | 'kubernetes' | 'confirmed' | 'observation' | 'signal'
> {
  readonly steps: readonly Step[];
}

/** Called after each observation that leaves the step waiting. A hint replaces that of the judgement. */
export type WhileWaiting = (
  observation: Observation,
  signal: AbortSignal,
) => Promise<{ readonly hint: string } | undefined>;

/** Defines the behaviour of one step kind. `S` is the type of its steps, including their arguments. */
export interface StepDefinition<S extends Step = Step> {
  readonly kind: string;
  readonly scope: Scope;
  readonly reads: readonly FactName[];
  /**
   * Facts to read from the other control planes besides their health, if the scope is
   * `node-and-control-planes`.
   */
  readonly readsOfOthers?: readonly FactName[];

  /** The step also needs Kubernetes' view of the nodes. */
  readonly readsKubernetes?: boolean;
  /** The step also needs the software installed in the cluster. */
  readonly readsPlatform?: true;
  /** The step also needs the objects of Talos' own manifests. */
  readonly readsManifests?: true;
  /** This says how long the step may take in all before it counts as failed. */
  readonly deadlineMs: number;
  /** The action gives up long before that deadline, and says so itself. */
  readonly hasOwnPatience?: true;
  /** Adds to or overrides the default traits of the step's impact. */
  traits?(step: S): Traits;
  /** True if the step resolves this config difference. It defaults to the settings in its `sends` trait. */
  settles?(step: S, difference: ConfigDifference, config: ConfigObservation): boolean;
  /**
   * Set if the step sends the node a whole config. Such steps run one at a time, in the order of these values, because a config
   * that an upgrade stages must survive until the boot.
   */
  readonly sendsConfig?: 'first' | 'volumes' | 'other';
  /**
   * This says why the step is certain to be refused, although the plan's other steps run first. It is asked for each
   * plan of `apply`, so it changes nothing. The action checks again, since the cluster may change meanwhile.
   */
  obstacles?(step: S, context: ObstacleContext): readonly Obstacle[] | Promise<readonly Obstacle[]>;
  /** Returns an imperative sentence without a full stop. */
  describe(step: S): string;
  /** Returns the step's summary in the plan. Defaults are derived from `describe`, the impact and the traits. */
  outcome?(step: S): Outcome;
  /** `before` is the observation just before the step's last call, if it has made one. `accepted` counts the calls that the node accepted. */
  judge(step: S, observation: Observation, before?: Observation, accepted?: number): Judgement;
  /**
   * Lets a waiting step ask another controller to try again. It must change no setting. It is called once for each run
   * of the step.
   */
  whileWaiting?(step: S, tools: StepTools, report: Report): WhileWaiting | undefined;
  /** Runs right before the node gets the config back that it had before this step. */
  beforeRevert?(this: void, step: S, context: StepContext, node: OpenNode): Promise<void>;
  /** Defines the revert of a step with the trait `changesValues`. */
  restoreValues?(this: void, step: S): StepDefinition | undefined;
  /** This reverts a step that installs an image. */
  readonly rollback?: Rollback<S>;
  /** Absent for steps that only wait. */
  readonly action?: StepAction<S>;
  /**
   * Undoes or completes the action's side effects outside the node, however the step ends. `last` is the step's last observation. Resolves with
   * warnings and never rejects.
   */
  afterwards?(step: S, tools: StepTools, isDone: boolean, last?: Observation): Promise<readonly string[]>;
}

interface Rollback<S extends Step> {
  /** Throws if a guard forbids the rollback. Otherwise resolves with the call that boots the former image. */
  prepare(step: S, context: StepContext, node: OpenNode): Promise<() => Promise<ActionOutcome | void>>;
  /** Judges the node after that boot. It is undefined unless it still runs the step's image. */
  whyNotBack(step: S, node: NodeObservation): string | undefined;
}

export interface StepKind<S extends Step = Step> extends StepDefinition<S> {
  /** Creates a step of this kind without adding it to the plan. */
  make(draft: Draft, sketch: Sketch<S>): S;
  add(draft: Draft, sketch: Sketch<S>): void;
  /** Returns the steps of this kind, with their typed arguments. */
  among(steps: readonly Step[]): readonly S[];
}

/**
 * The symbol under which a step stores its kind, so that the core needs no registry of kinds. Object copies
 * keep the symbol, and JSON omits it.
 */
const KIND = Symbol('kind');

type BoundStep = Step & { readonly [KIND]?: StepDefinition };

export function withKind<S extends Step>(step: S, kind: StepDefinition): S {
  return { ...step, [KIND]: kind };
}

/**
 * Defines a step kind. Steps are created only through their kind, so a kind's name guarantees the argument types. Saved plans are only
 * compared, never run.
 */
export function defineStep<S extends Step>(definition: StepDefinition<S>): StepKind<S> {
  const isOwn = (step: Step): step is S => step.kind === definition.kind;
  const make = (draft: Draft, sketch: Sketch<S>): S =>
    withKind(buildStep(draft, { ...sketch, kind: definition.kind }) as S, definition);

  return {
    ...definition,
    make,
    add: (draft, sketch) => void draft.steps.push(make(draft, sketch)),
    among: (steps) => steps.filter(isOwn),
  };
}

export function kindOf(step: BoundStep): StepDefinition {
  const kind = step[KIND];
  if (kind) return kind;

  throw new IchorError(
    'unsupported',
    `step ${step.id} is of kind ${step.kind}, which this version of Ichor does not know`,
    {
      hint: 'Make the plan again with this version, or run it with the one that made it.',
    },
  );
}

export function traitsOf(step: BoundStep): Traits {
  const { takesFrom } = step.args;
  const own = {
    ...TRAITS_OF_IMPACT[step.impact],
    ...step[KIND]?.traits?.(step),
    ...(typeof takesFrom === 'object' && { takesFrom }),
  };
  if (step.args['needsBackup'] === true) return { ...own, needsBackup: 'wipe' };

  return step.args['givesUpQuorum'] === true
    ? { ...own, ...GIVES_UP_QUORUM, endsApi: step.args['isLast'] === true }
    : own;
}

export function onlyWaits(step: Step): boolean {
  return traitsOf(step).onlyWaits ?? kindOf(step).action === undefined;
}

/** The traits that the `givesUpQuorum` argument adds to a step of any kind. */
const GIVES_UP_QUORUM: Traits = { givesUpQuorum: true, sharesOutage: true, drains: false };

/** Returns the outcome that the kind declares, with the defaults of `does`, `change` and `erases`. */
export function outcomeOf(step: Step): Outcome & Required<Pick<Outcome, 'does' | 'change'>> {
  const kind = kindOf(step);
  const { destroys, leavesCluster } = traitsOf(step);

  return {
    does: kind.action === undefined ? [] : [withoutNodeName(kind.describe(step), step.node)],
    change: leavesCluster === true ? 'remove' : step.impact === 'upgrade' ? 'upgrade' : 'change',
    erases: destroys?.destroys,
    ...kind.outcome?.(step),
  };
}

/** Returns what the step does, without a drain for which there is no other node. */
export function shownActions(step: Step): readonly string[] {
  const actions = outcomeOf(step).does.filter((action) => action !== 'drain' || step.args['isUndrained'] !== true);
  const { savesClaims } = step.args;
  if (typeof savesClaims !== 'object') return actions;

  return actions.toSpliced(actions.indexOf('drain') + 1, 0, `back up ${counted(savesClaims.length, 'PVC')}`);
}

/** Returns true if a planned step already sends this change. */
export function isPlannedChange({ steps }: Draft, node: string, difference: ConfigDifference): boolean {
  return steps.some((step) => step.node === node && sends(step, difference));
}

export function sends(step: Step, { place }: ConfigDifference): boolean {
  return place !== undefined && traitsOf(step).sends?.includes(place) === true;
}

/** Returns true if this difference of the step's node is gone once the step is done. */
export function settlesDifference(step: Step, difference: ConfigDifference, config: ConfigObservation): boolean {
  return kindOf(step).settles?.(step, difference, config) ?? sends(step, difference);
}

export interface StepAction<S extends Step = Step> {
  /** `accepted` counts the accepted calls. Without `admit`, the step acts whenever it is due. */
  admit?(step: S, observation: Observation, accepted?: number): Admission;
  /**
   * This says how long a node may take to show the effect of a call; an earlier observation proves nothing. The default
   * is 5 seconds.
   */
  readonly settleMs?: number;
  /** Downloads what `run` needs, and resolves with its name. It runs beside the plan's precautions, so it must disturb nothing. */
  prefetch?(step: S, tools: StepTools, signal: AbortSignal): Promise<string | undefined>;
  /** Makes the change. It is called only while the step is judged as `due`: time alone never repeats a call. */
  run(step: S, context: StepContext): Promise<ActionOutcome>;
}

export const GO: Admission = { kind: 'go' };

export function wait(waitingFor: string, hint?: string): Admission {
  return { kind: 'wait', waitingFor, hint };
}

export function failed(message: string, hint?: string, code: IchorErrorCode = 'failed'): Judgement {
  return { kind: 'failed', code, message, hint };
}

export function done(evidence: string): Judgement {
  return { kind: 'done', evidence };
}

/** Works like `pending`, but signals that the step's action must run because its effect is missing. */
export function due(waitingFor: string, hint?: string): Judgement {
  return { kind: 'pending', waitingFor, hint, isDue: true };
}

/** Works like `pending`, but the node reports a fault, so a timeout counts as a failure. */
export function faulty(waitingFor: string, hint: string): Judgement {
  return { kind: 'pending', waitingFor, hint, isFault: true };
}

export function pending(waitingFor: string, hint?: string): Judgement {
  return { kind: 'pending', waitingFor, hint };
}
