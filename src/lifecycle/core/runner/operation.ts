/** An operation is a name and a pure planning function. The runner applies the same guards to all operations. */
import type { ListedBackup } from '../../../backup/names.ts';
import type { IchorError } from '../../../base/errors.ts';
import type { OpenGitHistory } from '../../../base/git-history.ts';
import type { Condition } from '../../../health/condition.ts';
import type { WantedImage } from '../../../images/drift.ts';
import type { Application } from '../../../kubernetes/addons/applications.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { Notes } from '../../../store/notes.ts';
import type { Consent } from '../consent/consent.ts';
import type { GivenConsents } from '../consent/given-consents.ts';
import type { Engine, StepOutcome } from '../engine/engine.ts';
import type { RunExit } from '../engine/event.ts';
import type { ApplyStage } from '../engine/record-applied.ts';
import type { AskToWait } from '../engine/stalled-nodes.ts';
import type { MachineSpec } from '../../../observe/facts/machine-spec.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { Plan } from '../plan/plan.ts';
import type { PlanInput } from '../step/draft.ts';
import type { Step } from '../step/step.ts';
import type { SavedFile, StepTools, VipDrill } from '../step/step-context.ts';
import type { Assessment, AssessTimeouts, Planned } from '../engine/assess.ts';
import type { UndoneChange } from './undone-changes.ts';
import type { HeldEdit } from '../plan/held-edits.ts';

/** `Facts` is the data that the operation reads in addition to the observation. */
export interface Operation<Facts = unknown> {
  /** The run's name in the journal, the Lease and cordons: `ichor reboot`. */
  readonly command: string;
  /** The headline of its plan: `destroy the cluster`. The default is the goals of its steps. */
  readonly goal?: string;
  /** The node that the user has named. */
  readonly node?: string;
  /** Allows `node` to be a machine that is not in the file. */
  readonly takesUnlisted?: true;
  /**
   * This says how much of the rendered configs the operation sends to nodes. With `none`, feature secrets are not
   * loaded.
   */
  readonly sends: 'none' | 'parts' | 'configs' | 'configs-if-planned';
  /** The behaviour if the Lease cannot be written. `runs` warns and continues under the local lock only. */
  readonly withoutLease: 'runs' | 'refused';
  /** The operation can run before the cluster has secrets. */
  readonly runsWithoutSecrets?: true;
  /** The operation is replanned and rerun until its plan is empty. */
  readonly converges?: true;
  /** Adds what a subject must read before any plan of this operation is made. */
  completeInput?(deps: RunDeps, input: PlanInput, signal: AbortSignal): Promise<PlanInput>;
  /** Adds the findings and consents that take further reads, before the runner adds its own. */
  review?(deps: RunDeps, plan: Plan, signal: AbortSignal, input: PlanInput): Promise<Plan>;
  /** Adds what must follow the backups of the PVCs that the plan erases. A plan that only measures drift gets none. */
  protectData?(deps: RunDeps, plan: Plan, signal: AbortSignal, input: PlanInput): Promise<Plan>;
  /** Reads further findings for the plan, once its steps are known. */
  readFindings?(deps: RunDeps, plan: Plan, signal: AbortSignal, input: PlanInput): Promise<readonly Finding[]>;
  /** Works like `readFindings`, for files that say nothing of the cluster's state. A plan that only measures drift does not read them. */
  checkFiles?(deps: RunDeps, plan: Plan, signal: AbortSignal): Promise<readonly Finding[]>;
  /** Restricts each plan to the steps that `plan/unattended.ts` allows. */
  readonly isUnattended?: true;
  /** True if another round must be planned after this plan has run. */
  goesOn?(plan: Plan): boolean;
  /** True if a converging operation ends after this plan, because nothing can be observed afterwards. */
  endsAfter?(plan: Plan): boolean;
  /** The run gets new secrets in `tools.rotation`. */
  readonly rotates?: { readonly secret: string; readonly dropsOld: boolean };
  /** The file that the run restores. */
  readonly snapshot?: StepTools['snapshot'];
  /** The final message if the plan is empty. */
  readonly idle?: string;
  /** The hint after Ctrl-C or a timeout, if rerunning the command is not the right advice. */
  readonly stoppedHint?: string;
  /** Reads the operation's extra facts, without changing anything. */
  read?(deps: RunDeps, input: PlanInput, signal: AbortSignal): Promise<Facts>;
  /** Throws if the operation is impossible. An empty plan means that it is done already. */
  plan(input: PlanInput, facts: Facts): Plan;
  /** Returns a sentence to print below the plan. */
  note?(input: PlanInput, facts: Facts): string;
  /** Starts a read-only measurement that runs alongside the steps. */
  measure?(run: Run<Facts>): Promise<Measurement>;
  /** Overrides how the steps are run. Never put a precaution here, because the plan would not show it. */
  perform?(run: Run<Facts>): Promise<readonly StepOutcome[]>;
  /** Called after a round in which a step has failed, once its changes are taken back as far as they can be. */
  afterFailure?(run: Run<Facts>, outcomes: readonly StepOutcome[]): Promise<void>;
  /** Produces the run's result. It is called only if no step has failed. */
  end(run: Run<Facts>): Ending | Promise<Ending>;
}

export interface Measurement extends Required<Pick<Engine, 'onCalled'>> {
  end(outcomes: readonly StepOutcome[]): Promise<void>;
}

export interface RunDeps extends Pick<
  Engine,
  'observer' | 'tools' | 'clock' | 'emit' | 'parallel' | 'minPauseMs' | 'kindOf' | 'lease' | 'readCauses'
> {
  readonly cluster: Cluster;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly consents: GivenConsents;
  /** Returns a plan as it would be saved. */
  readonly redactPlan?: (plan: Plan) => Plan;
  readonly hasNewSecrets?: boolean;
  /** A stored bundle is new if no cluster can have been lost with it. Without this, it is not. */
  readonly bundleAge?: {
    isNew(): Promise<boolean>;
    /** Stricter than `isNew`: this computer has generated the bundle, and has never seen a cluster with it. */
    isUnused?(): Promise<boolean>;
    markUsed(): Promise<void>;
  };
  readonly reviewedSteps?: PlanInput['reviewedSteps'];
  readonly reviewedSends?: PlanInput['reviewedSends'];
  /** The cluster's backups, newest first. */
  readonly listBackups?: (signal: AbortSignal) => Promise<readonly ListedBackup[]>;
  /** Set by `--prune`, which also removes node settings that were never in the cluster file. */
  readonly prunes?: boolean;
  /** The node addresses given with `--at NODE=IP`, by node name. */
  readonly at?: ReadonlyMap<string, string>;
  readonly notes?: Notes;
  readonly gitHistory?: OpenGitHistory;
  /** Sums a plan up for its event. It needs the cluster file, which a reader of the journal lacks. */
  readonly headlineOf?: (plan: Plan, observation: Observation) => string;
  /** The host name of this computer. */
  readonly computer?: string;
  /** Lets the observer and the steps reach machines that the file lacks. */
  readonly admit?: (machines: readonly MachineSpec[]) => void;
  /** Records the file's settings. It is called before they are applied, and again afterwards. */
  readonly recordApplied?: (
    stage: ApplyStage,
    observation: Observation,
    signal: AbortSignal,
    sending?: readonly Step[],
  ) => Promise<void>;
  /** Checks the health conditions until they are met or time runs out, and emits them as events. Leaves out the `absent` nodes. */
  readonly verify: (
    patienceMs: number,
    signal: AbortSignal,
    absent?: readonly string[],
  ) => Promise<readonly Condition[]>;
  /** Works like `verify`, but only once, and an edit that is not applied counts as no fault. */
  readonly verifyAsApplied?: (signal: AbortSignal) => Promise<readonly Condition[]>;
  /** Works like `verify`, and then runs the cheap health rules. */
  readonly assess: (
    known: Planned,
    patience: AssessTimeouts,
    signal: AbortSignal,
  ) => Promise<Pick<Assessment, 'conditions' | 'causes'> & Partial<Pick<Assessment, 'evidence'>>>;
}

/** Holds the caller's options and callbacks for a run. */
export interface RunRequest {
  /** Overrides the operation's command name. */
  readonly command?: string;
  readonly commit?: string;
  /** A plan that was reviewed: it is run exactly like this or not at all. */
  readonly expected?: Plan;
  /**
   * Called with a plan before approval, at each later upgrade stage, and before prompting for optional consents. Throw to refuse
   * the plan. An approved stage has no work that an earlier plan of the run did not announce.
   */
  readonly onPlan?: (plan: Plan, note: string | undefined, observation: Observation, isApprovedStage?: boolean) => void;
  /** No plan has the steps of an optional consent before it is given. A library's `onPlan` may throw at steps that `askConsent` would decline. */
  readonly assumesNoConsent?: true;
  /** Prompts for missing consents of one kind; absent in non-interactive runs. */
  readonly askConsent?: (consents: readonly Consent[]) => Promise<boolean>;
  /**
   * Asked before anything is changed, and again for a plan that goes beyond the approved one. If absent, the run never undoes a
   * newer change.
   */
  readonly approve?: (plan: Plan) => Promise<boolean>;
  /** Asks whether to keep waiting for stalled machines; absent in non-interactive runs. */
  readonly askToWait?: AskToWait;
  /** Called right before steps are run, to prepare what they need from outside of the cluster. Rejects when that fails. */
  readonly prepare?: (steps: readonly Step[], signal: AbortSignal) => Promise<void>;
  /** Stops the run, but only after it has judged the changes that it has sent and could take back. */
  readonly windDown?: AbortSignal;
  /** Receives messages about the run that belong to no step. */
  readonly onNote?: (text: string) => void;
}

export interface Reading<Facts = unknown> {
  readonly input: PlanInput;
  readonly facts: Facts;
  readonly plan: Plan;
  readonly note: string | undefined;
}

/** Describes one round of an operation. */
export interface Run<Facts = unknown> extends Reading<Facts> {
  /** The run's dependencies, such as the cluster, the observer and the step tools. */
  readonly parts: RunDeps;
  readonly request: RunRequest;
  readonly engine: Engine;
  /** The plan's steps that may run now. */
  readonly steps: readonly Step[];
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** Holds the results that a run has collected so far. */
export interface Progress {
  plan?: Plan;
  outcomes: readonly StepOutcome[];
  conditions: readonly Condition[];
  /** The problems that the health rules found at the end of the run. */
  causes?: Assessment['causes'];
  vipDrill?: VipDrill;
  /** Files that the run wrote, even if it failed later. */
  saved?: readonly SavedFile[];
  /** Changes from commits that the checkout lacks, which the run has undone or may have. */
  undone?: readonly UndoneChange[];
  /** Something that worked before a step was broken after it. */
  hasBreak?: boolean;
  /** The edits that the run has taken back, or has tried to. */
  heldEdits?: readonly HeldEdit[];
}

export interface Ending {
  readonly exit: RunExit;
  readonly message: string;
  readonly hint?: string;
  /** The suggested next command. It defaults to the one from the steps' outcomes. */
  readonly next?: string;
  /** The line of the hint that protects data. A screen prints it under "Next:". */
  readonly safeguard?: string;
  /** The applications whose Services ask for their URL to be shown. */
  readonly applications?: readonly Application[];
  readonly error?: IchorError;
  /** Set if the message says that the cluster is up. `remarks` are the clauses that follow. */
  readonly up?: { readonly remarks: readonly string[] };
  /** What the message and the hint are about, so that a screen need not repeat it. It is not published. */
  readonly reason?: EndingReason;
}

export type EndingReason =
  | { readonly kind: 'plan-error'; readonly finding: Finding }
  | { readonly kind: 'pending-differences' };

export type RunResult = Ending & Readonly<Progress>;
