/**
 * A kind of step, in one file: what it reads, when it is planned, when it is done, when it may act, and the call that it makes. The
 * engine knows nothing else of it. Judging is pure, so "done" is always something that was observed.
 */
import { IchorError, type IchorErrorCode } from '../../../base/errors.ts';
import { optional } from '../../../base/record.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import type { ConfigObservation, FactName, Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { ActionOutcome, StepContext, StepTools } from './step-context.ts';
import { finish, type Draft, type Sketch } from './draft.ts';
import { withoutNodeName, type Outcome } from './outcome.ts';
import type { Step } from './step.ts';
import { TRAITS_OF_IMPACT, type Traits } from './traits.ts';

/** Which nodes are read to judge a step. The last for what takes a node away: whether etcd can do without it is seen on the others. */
export type Scope = 'node' | 'control-planes' | 'all' | 'node-and-control-planes';

export type Judgement =
  | { readonly kind: 'done'; readonly evidence: string; readonly steady?: Steadiness }
  /** Not yet: what it waits for now, and what to look at should that never end. */
  | {
      readonly kind: 'pending';
      readonly waitingFor: string;
      readonly hint?: string;
      /** Fails when it has waited for nothing but this for so long; absent: only the deadline of the step ends it. */
      readonly patienceMs?: number;
      /** The node answers, and shows the fault: when the time is over, the step has failed on it. */
      readonly isFault?: true;
      /** The observation shows that the step's call has not taken effect. Only then is the call made, or made again. */
      readonly isDue?: true;
    }
  /** Waiting will not help, but the next plan knows what will: the run continues with that plan. */
  | { readonly kind: 'replan'; readonly why: string }
  | {
      readonly kind: 'failed';
      readonly code: IchorErrorCode;
      readonly message: string;
      readonly hint?: string;
      /** The reason is the condition that the step waited for until then. */
      readonly saysLastWait?: true;
    };

/** The step ends only when it has been judged as done for so long, with the same mark. */
export interface Steadiness {
  readonly ms: number;
  readonly waitingFor: string;
  /** Changes when what is watched has started again between two observations. */
  readonly mark: string;
}

/** Whether the step may change the world in the state observed. */
export type Admission =
  | { readonly kind: 'go' }
  | { readonly kind: 'wait'; readonly waitingFor: string; readonly hint?: string };

/** `S` is the step with the types of its arguments. */
export interface StepDefinition<S extends Step = Step> {
  readonly kind: string;
  readonly scope: Scope;
  readonly reads: readonly FactName[];
  /** With the scope `node-and-control-planes`: what it needs of the other control planes besides their health. */
  readonly readsOfOthers?: readonly FactName[];

  /** Kubernetes' own view of the nodes is part of what is judged. */
  readonly readsKubernetes?: boolean;
  /** The software that is installed in the cluster is part of it, too. */
  readonly readsPlatform?: true;
  /** So are the objects of Talos' own manifests. */
  readonly readsManifests?: true;
  /** How long the step may take in all before it counts as failed. */
  readonly deadlineMs: number;
  /** Those that its impact does not give it. */
  traits?(step: S): Traits;
  /** Whether the step ends this difference between the running and the wanted config; default: those that it `sends`. */
  settles?(step: S, difference: ConfigDifference, config: ConfigObservation): boolean;
  /**
   * The step sends the node its whole config with a change, so it must not overlap with another one that does. They go in this order:
   * what an upgrade stores must last until the boot.
   */
  readonly sendsConfig?: 'first' | 'volumes' | 'other';
  /** Warnings about the cluster's workloads and volumes, shown with a plan that drains or wipes. */
  workloadFindings?(step: S, load: ClusterLoad, confirmed: ReadonlySet<string>): readonly Finding[];
  /** An imperative sentence without full stop. */
  describe(step: S): string;
  /** What the plan shows of it. The defaults follow from `describe`, the impact and the traits. */
  outcome?(step: S): Outcome;
  /**
   * `before` is what was seen right before this run made its last call; absent as long as it has made none. `accepted` counts the calls
   * that the node has accepted.
   */
  judge(step: S, observation: Observation, before?: Observation, accepted?: number): Judgement;
  /** Absent for steps that only wait. */
  readonly action?: StepAction<S>;
  /** Takes back what its action has set outside the node, however the step ends. Resolves with warnings, and never rejects. */
  afterwards?(step: S, tools: StepTools, isDone: boolean): Promise<readonly string[]>;
}

export interface StepKind<S extends Step = Step> extends StepDefinition<S> {
  /** A step of this kind that is not in the plan yet. */
  make(draft: Draft, sketch: Sketch<S>): S;
  add(draft: Draft, sketch: Sketch<S>): void;
  /** The steps of this kind, with their typed arguments. */
  among(steps: readonly Step[]): readonly S[];
}

/** A step carries its kind under this key, which copies keep and JSON leaves out. So the core needs no list of kinds. */
const KIND = Symbol('kind');

type BoundStep = Step & { readonly [KIND]?: StepDefinition };

export function withKind<S extends Step>(step: S, kind: StepDefinition): S {
  return { ...step, [KIND]: kind };
}

/**
 * Steps are made only through their kind: a step that has the name of a kind has its arguments, and its kind is known. Saved plans are
 * compared, never run.
 */
export function defineStep<S extends Step>(definition: StepDefinition<S>): StepKind<S> {
  const isOwn = (step: Step): step is S => step.kind === definition.kind;
  const make = (draft: Draft, sketch: Sketch<S>): S =>
    withKind(finish(draft, { ...sketch, kind: definition.kind }) as S, definition);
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
  const own = { ...TRAITS_OF_IMPACT[step.impact], ...step[KIND]?.traits?.(step) };
  if (step.args['needsBackup'] === true) return { ...own, needsBackup: 'wipe' };
  return step.args['givesUpQuorum'] === true
    ? { ...own, ...GIVES_UP_QUORUM, endsApi: step.args['isLast'] === true }
    : own;
}

export function onlyWaits(step: Step): boolean {
  return traitsOf(step).onlyWaits ?? kindOf(step).action === undefined;
}

/** For a step of any kind. */
const GIVES_UP_QUORUM: Traits = { givesUpQuorum: true, sharesOutage: true, drains: false };

/** The outcome that the kind declares, with the defaults of `does`, `change` and `erases`. */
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

/** A step of this plan brings it already. */
export function isPlannedChange({ steps }: Draft, node: string, difference: ConfigDifference): boolean {
  return steps.some((step) => step.node === node && sends(step, difference));
}

export function sends(step: Step, { place }: ConfigDifference): boolean {
  return place !== undefined && traitsOf(step).sends?.includes(place) === true;
}

export interface StepAction<S extends Step = Step> {
  /** `accepted` as for `judge`. Absent: it may act whenever it is due. */
  admit?(step: S, observation: Observation, accepted?: number): Admission;
  /** How long a node may take to show the effect of a call; an earlier observation proves nothing. 5 s when absent. */
  readonly settleMs?: number;
  /** Makes the change. Called only while the step is judged as `due`: time alone never repeats a call. */
  run(step: S, context: StepContext): Promise<ActionOutcome>;
}

export const GO: Admission = { kind: 'go' };

export function wait(waitingFor: string, hint?: string): Admission {
  return { kind: 'wait', waitingFor, ...optional('hint', hint) };
}

export function failed(message: string, hint?: string, code: IchorErrorCode = 'failed'): Judgement {
  return { kind: 'failed', code, message, ...optional('hint', hint) };
}

export function done(evidence: string): Judgement {
  return { kind: 'done', evidence };
}

/** As `pending`, where the observation shows that the step's call has not taken effect. */
export function due(waitingFor: string, hint?: string): Judgement {
  return { kind: 'pending', waitingFor, ...(hint === undefined ? {} : { hint }), isDue: true };
}

/** As `pending`, for a fault that the node shows. */
export function faulty(waitingFor: string, hint: string): Judgement {
  return { kind: 'pending', waitingFor, hint, isFault: true };
}

export function pending(waitingFor: string, hint?: string): Judgement {
  return { kind: 'pending', waitingFor, ...(hint === undefined ? {} : { hint }) };
}
