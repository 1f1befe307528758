/** An operation: a name and a pure plan. It has no guard of its own: the runner gives all of them the same. */
import type { ListedBackup } from '../../../backup/names.ts';
import type { IchorError } from '../../../base/errors.ts';
import type { Condition } from '../../../health/condition.ts';
import type { WantedImage } from '../../../images/drift.ts';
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
import type { Assessment, Patience, Planned } from '../engine/assess.ts';

/** `Facts`: what it reads besides the observation. */
export interface Operation<Facts = unknown> {
  /** As the journal, the Lease and cordons name the run: `ichor reboot`. */
  readonly command: string;
  /** The headline of its plan: `destroy the cluster`. Default: the goals of its steps. */
  readonly goal?: string;
  /** The node that the user has named. */
  readonly node?: string;
  /** That node may be one that the file lacks. */
  readonly takesUnlisted?: true;
  /** How much of the file's configs reaches nodes. With `none` the secrets of features are not opened. */
  readonly sends: 'none' | 'parts' | 'configs' | 'configs-if-planned';
  /** Where no Lease can be written: `runs` under this computer's lock alone, and says so. */
  readonly withoutLease: 'runs' | 'refused';
  /** It also runs before the cluster has secrets. */
  readonly runsWithoutSecrets?: true;
  /** It is planned and run again until its plan is empty. */
  readonly converges?: true;
  /** Reads further findings for the plan, once its steps are known. */
  readFindings?(parts: RunParts, plan: Plan, signal: AbortSignal): Promise<readonly Finding[]>;
  /** Nobody watches the run: each of its plans is cut down to what `plan/unattended.ts` allows. */
  readonly isUnattended?: true;
  /** Whether this plan only prepares the next one, which is made when it has run. */
  goesOn?(plan: Plan): boolean;
  /** The run gets new secrets in `tools.rotation`. */
  readonly rotates?: { readonly secret: string; readonly dropsOld: boolean };
  /** The file that the run restores. */
  readonly snapshot?: StepTools['snapshot'];
  /** What an empty plan means. */
  readonly idle?: string;
  /** What to do after Ctrl-C or a deadline, where that is not simply to run it again. */
  readonly stoppedHint?: string;
  /** Changes nothing. */
  read?(parts: RunParts, input: PlanInput, signal: AbortSignal): Promise<Facts>;
  /** Throws where it cannot be done. An empty plan means that it is done already. */
  plan(input: PlanInput, facts: Facts): Plan;
  /** A sentence that belongs below the plan. */
  note?(input: PlanInput, facts: Facts): string;
  /** Starts a measurement that only reads, and runs beside the steps. */
  measure?(run: Run<Facts>): Promise<Measurement>;
  /** Default: the engine runs the steps. A precaution never belongs here, where no plan would show it. */
  perform?(run: Run<Facts>): Promise<readonly StepOutcome[]>;
  /** When no step has failed. */
  end(run: Run<Facts>): Ending | Promise<Ending>;
}

export interface Measurement extends Required<Pick<Engine, 'onCalled'>> {
  end(outcomes: readonly StepOutcome[]): Promise<void>;
}

export interface RunParts extends Pick<
  Engine,
  'observer' | 'tools' | 'clock' | 'emit' | 'parallel' | 'kindOf' | 'lease'
> {
  readonly cluster: Cluster;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  /** The image that each node is to run. */
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly consents: GivenConsents;
  readonly hasNewSecrets?: boolean | undefined;
  /** The cluster's backups, newest first. */
  readonly listBackups?: ((signal: AbortSignal) => Promise<readonly ListedBackup[]>) | undefined;
  /** `--prune` */
  readonly prunes?: boolean | undefined;
  /** `--at NODE=IP` */
  readonly at?: ReadonlyMap<string, string> | undefined;
  readonly notes?: Notes | undefined;
  /** Lets the observer and the steps reach machines that the file lacks. */
  readonly admit?: (machines: readonly MachineSpec[]) => void;
  /** Records the settings of the file: before they are applied, and again when all of them are. */
  readonly recordApplied?: (stage: ApplyStage, observation: Observation, signal: AbortSignal) => Promise<void>;
  /** Checks the health conditions until they are met or the time is over; emits them itself. */
  readonly verify: (patienceMs: number, signal: AbortSignal) => Promise<readonly Condition[]>;
  /** As `verify`, and then runs the cheap health rules. */
  readonly assess: (
    known: Planned,
    patience: Patience,
    signal: AbortSignal,
  ) => Promise<Pick<Assessment, 'conditions' | 'causes'>>;
}

/** How a run talks to whoever has started it. */
export interface RunRequest {
  /** In place of the operation's own. */
  readonly command?: string;
  /** The Git commit of the cluster file, for the journal. */
  readonly commit?: string | undefined;
  /** A plan that was reviewed: it is run exactly like this or not at all. */
  readonly expected?: Plan;
  /** Gets each plan that is to be approved, that of each later stage of an upgrade, and one with optional consents before they are asked for. Throws to refuse it. */
  readonly onPlan?: (plan: Plan, note: string | undefined, observation: Observation) => void;
  /** Asks for consents of one kind that are missing; absent where nobody can answer. */
  readonly askConsent?: (consents: readonly Consent[]) => Promise<boolean>;
  /** Asked before anything is changed, and again before a disruption of a node that was not in the first plan. */
  readonly approve?: (plan: Plan) => Promise<boolean>;
  /** Whether to go on waiting for machines that may not come by themselves; absent where nobody can answer. */
  readonly askToWait?: AskToWait;
  /** Called right before steps are run, to prepare what they need from outside of the cluster. Rejects when that fails. */
  readonly prepare?: (steps: readonly Step[], signal: AbortSignal) => Promise<void>;
  /** Gets sentences about the run that belong to no step. */
  readonly onNote?: (text: string) => void;
}

export interface Reading<Facts = unknown> {
  readonly input: PlanInput;
  readonly facts: Facts;
  readonly plan: Plan;
  readonly note: string | undefined;
}

/** One round of an operation. */
export interface Run<Facts = unknown> extends Reading<Facts> {
  readonly parts: RunParts;
  readonly request: RunRequest;
  readonly engine: Engine;
  /** Those of the plan that may be run now. */
  readonly steps: readonly Step[];
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** The results that a run has so far. */
export interface Progress {
  /** The last plan. */
  plan?: Plan;
  outcomes: readonly StepOutcome[];
  conditions: readonly Condition[];
  /** What the health rules have found at the end of the run. */
  causes?: Assessment['causes'];
  vipDrill?: VipDrill;
  /** Files that the run has written, also when it has failed later. */
  saved?: readonly SavedFile[];
}

export interface Ending {
  readonly exit: RunExit;
  readonly message: string;
  readonly hint?: string;
  /** The command that people run next. Default: that of the outcomes of the steps. */
  readonly next?: string;
  /** The error that has ended the run. */
  readonly error?: IchorError;
}

export type RunResult = Ending & Readonly<Progress>;
