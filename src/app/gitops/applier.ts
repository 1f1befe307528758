/**
 * Implements `watch --apply`: after each observation, decides whether to start a run, and reports the revision's status. The runner decides
 * which steps may run.
 */
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { monotonic } from '../../base/system.ts';
import { isSettled } from '../../health/health.ts';
import { faultsText } from '../../health/pod-probe/comparison.ts';
import {
  barringFindings,
  isEmpty,
  traitsOf,
  UNATTENDED_COMMAND,
  unattendedSubplan,
  type HeldEdit,
  type Plan,
} from '../../lifecycle/core/index.ts';
import { isHolderOf } from '../../observe/facts/holder.ts';
import { APPLIER } from '../watch/drift.ts';
import type { Actor, ActorContext } from '../watch/extension-points.ts';
import { digestOfSpec } from '../watch/spec-digest.ts';
import { shortCommit } from '../../base/git-history.ts';
import { troubleText, type ApplyStatus, type ClusterState, type Problem } from '../watch/state.ts';
import { hasOnlyHeldWork, pendingHold } from './hold.ts';
import type { Attempt, attempt, AttemptOptions } from './attempt.ts';
import { rewrittenHint, type Branch } from './branch.ts';
import { rolloutWaitReason, type RolloutOrder } from './order.ts';
import { digestOfSteps, readApplyRecord, writeApplyRecord, type ApplyRecord, type Hold } from './record.ts';
import { applyCommand, describeRemainingWork } from './remainder.ts';
import { bootBeforeUpgrade, whyUpgradeFailed, type NodeBoot } from './own-node.ts';

export interface ApplierOptions {
  readonly order: RolloutOrder;
  /** The states of all clusters, including those that other replicas watch. */
  readonly states: () => readonly ClusterState[];
  readonly branch?: Pick<Branch, 'line' | 'includes'>;
  readonly attempt: typeof attempt;
}

/** In-memory state for one cluster. */
interface ClusterRetryState {
  /** A failure that is not yet saved in the store. */
  unsaved?: ApplyRecord;
  /** Backoff after a run that could not start. */
  pause?: { readonly revision: string; readonly ms: number; readonly until: number; readonly status: StatusReport };
}

type StatusReport = Pick<ApplyStatus, 'state' | 'message' | 'fix'>;

const INITIAL_BACKOFF_MS = 60_000;
const MAX_BACKOFF_MS = 30 * 60_000;
/** Limits restarts: a watcher that is always rescheduled onto the node it drains would loop forever. */
const MAX_STARTS = 10;

export function createApplier(options: ApplierOptions): Actor {
  const memories = new Map<string, ClusterRetryState>();
  return {
    name: APPLIER,
    act(turn) {
      const memory = memories.get(turn.state.name) ?? {};
      memories.set(turn.state.name, memory);
      return new Decision(turn, options, memory).make();
    },
  };
}

class Decision {
  readonly #context: ActorContext;
  readonly #options: ApplierOptions;
  readonly #memory: ClusterRetryState;
  readonly #revision: string;
  readonly #allowedPlan: Plan;
  #record: ApplyRecord | undefined;
  /** Goes into the next record. */
  #beforeUpgrade: NodeBoot | undefined;
  /** Goes into the next record. */
  #editHold: Hold | undefined;

  constructor(turn: ActorContext, options: ApplierOptions, memory: ClusterRetryState) {
    const { spec, plan, observation } = turn.poll;
    [this.#context, this.#options, this.#memory] = [turn, options, memory];
    this.#revision = turn.state.revision ?? digestOfSpec(spec);
    this.#allowedPlan = unattendedSubplan(plan, { cluster: spec, observation });
  }

  /** Resolves with whether the cluster was changed. */
  async make(): Promise<boolean> {
    const { state, poll, environment } = this.#context;
    if (this.#memory.unsaved !== undefined) await this.#save(this.#memory.unsaved);
    this.#record = await readApplyRecord(environment.store.records, state.name);
    this.#editHold = pendingHold(this.#record?.hold, poll);
    const behind = await this.#staleCommitStatus();
    if (behind !== undefined) return this.#hold(behind);

    const { plan, conditions } = poll;
    const isHealthy = isSettled(conditions) && this.#failedPodTest() === undefined;
    if (isEmpty(plan) && barringFindings(plan).length === 0 && isHealthy) return this.#noteApplied();
    if (this.#currentRecord?.state === 'failed')
      return this.#hold(this.#failure(this.#currentRecord.message ?? '', this.#currentRecord));

    this.#beforeUpgrade = this.#currentRecord?.beforeUpgrade;
    const failedBoot = this.#beforeUpgrade && whyUpgradeFailed(this.#beforeUpgrade, plan, poll.observation);
    if (failedBoot !== undefined) return this.#handleRunResult({ kind: 'failed', message: failedBoot });

    if (this.#currentRecord?.state === 'applied') await this.#write('drifted');
    if (this.#editHold?.revision === this.#revision && hasOnlyHeldWork(this.#allowedPlan, this.#editHold))
      return this.#hold(this.#heldEditStatus(this.#editHold));
    if (this.#allowedPlan.steps.length === 0) return this.#report(this.#remainderStatus(this.#allowedPlan));

    // Apply nothing while newer files are invalid: they may revert this change.
    if (state.fileError !== undefined)
      return this.#hold({ state: 'waiting', message: `newer files have an error: ${troubleText(state.fileError)}` });

    // The rollout order is checked only before the cluster's first run of this revision.
    const rollout = { ...this.#options, states: this.#options.states(), records: environment.store.records };
    const why = this.#currentRecord === undefined ? await rolloutWaitReason(state, rollout) : undefined;
    return why === undefined ? this.#run() : this.#hold({ state: 'waiting', message: why });
  }

  /** Pods that were started before a change may still work, so no condition shows this. */
  #failedPodTest(): string | undefined {
    const failed = this.#context.poll.evidence.kubernetes?.failedTests ?? [];

    return failed.length === 0 ? undefined : faultsText(failed);
  }

  /** The stored record, if it is for this revision. */
  get #currentRecord(): ApplyRecord | undefined {
    return this.#record?.revision === this.#revision ? this.#record : undefined;
  }

  /** Prevents a rollback by a replica that has not fetched the newest commit, or that started after a force-push. */
  async #staleCommitStatus(): Promise<StatusReport | undefined> {
    const { branch } = this.#options;
    const record = this.#record;
    const revision = this.#revision;
    if (branch === undefined || record?.line !== branch.line || record.revision === revision) return undefined;
    if (await branch.includes(revision, record.revision, this.#context.host.signal)) return undefined;

    const message = `the cluster already received commit ${shortCommit(record.revision)}, which is not an ancestor of this commit`;
    return { state: 'held', message, fix: rewrittenHint(revision, record.revision) };
  }

  async #noteApplied(): Promise<boolean> {
    const hasRun = this.#record?.state === 'begun' || this.#record?.state === 'failed';
    this.#editHold = undefined;
    if (this.#currentRecord?.state !== 'applied') await this.#write('applied');
    this.#memory.pause = undefined;
    const status = { state: 'applied', message: 'the cluster is healthy and matches the cluster file' } as const;

    // Changes that are planned only with consent, such as removing an add-on, do not block other clusters.
    if (hasRun || describeRemainingWork(this.#allowedPlan) === undefined) this.#report(status, hasRun);
    return (
      describeRemainingWork(this.#allowedPlan) !== undefined && this.#report(this.#remainderStatus(this.#allowedPlan))
    );
  }

  /** Holds the revision back, but still cleans up after an interrupted run, for example by uncordoning. */
  async #hold(status: StatusReport): Promise<boolean> {
    this.#report(status);
    if (!this.#allowedPlan.steps.some((step) => traitsOf(step).cleansUp) || this.#delayReason() !== undefined)
      return false;
    const result = await this.#options.attempt(this.#context, 'leftovers');
    if (result.kind === 'failed' || result.kind === 'refused') this.#startBackoff(status);
    return result.kind === 'ended' && result.hasChanged;
  }

  async #run(): Promise<boolean> {
    const delay = this.#delayReason();
    if (delay !== undefined) return this.#report(delay);

    const steps = digestOfSteps(this.#allowedPlan.steps);
    const before = this.#currentRecord?.unfinished;
    const starts = before?.steps === steps ? before.starts + 1 : 1;
    if (starts > MAX_STARTS) {
      const message = `${MAX_STARTS} runs in a row were interrupted without progress; \`ichor watch\` may be draining the only node that it can run on`;
      return this.#handleRunResult({ kind: 'failed', message });
    }

    const boot = bootBeforeUpgrade(this.#allowedPlan, this.#context.poll.observation);
    this.#beforeUpgrade = boot ?? this.#beforeUpgrade;
    await this.#write('begun', { steps, starts });
    const { length } = this.#allowedPlan.steps;

    // A refused run is usually refused again, so keep reporting its problem during the retry.
    if (this.#memory.pause?.revision !== this.#revision)
      this.#report({ state: 'running', message: `${counted(length, 'step')} to run` });
    const result = await this.#options.attempt(this.#context, 'all', this.#attemptOptions());

    // The watcher has outlived this run, so a later reboot has another cause.
    if (boot !== undefined && ['ended', 'refused'].includes(result.kind)) this.#beforeUpgrade = undefined;
    return this.#handleRunResult(result);
  }

  #attemptOptions(): AttemptOptions {
    const hold = this.#editHold;
    const onChecked = (edits: readonly HeldEdit[]): void => {
      this.#editHold = hold && edits.length > 0 ? { ...hold, edits, revision: this.#revision } : undefined;
    };

    let hasFailed = false;
    const onFailure = (message: string): void => {
      if (!hasFailed) this.#report({ state: 'failed', message, fix: this.#earlyFixText() });
      hasFailed = true;
    };

    return { hold: hold && { edits: hold.edits, onChecked }, onFailure };
  }

  async #handleRunResult(result: Attempt): Promise<boolean> {
    if (result.kind === 'interrupted') {
      this.#context.host.say(
        'The run was interrupted. The next `ichor watch` that takes over this cluster will finish it.',
      );
      return false;
    }

    if (result.kind !== 'failed') await this.#write('begun');
    if (result.kind === 'superseded') {
      this.#context.host.say(
        'The run was stopped, because newer files change this cluster. The next plan will use those files.',
      );
      return true;
    }

    if (result.kind === 'ended') {
      this.#memory.pause = undefined;
      // If the run changed the cluster, the watch polls again at once, and that poll reports the status.
      return result.hasChanged || this.#report(this.#remainderStatus(result.plan ?? this.#allowedPlan));
    }

    const { kind, message, hint } = result;
    if (kind === 'busy') return this.#report({ state: 'waiting', message });
    if (kind === 'refused')
      return this.#report(this.#startBackoff({ state: 'held', message, fix: this.#manualFixText([], hint) }));

    const { hasBreak, heldEdits } = result;
    if (heldEdits !== undefined)
      this.#editHold = { edits: [...(this.#editHold?.edits ?? []), ...heldEdits], message, revision: this.#revision };
    this.#report(this.#failure(message, result));
    this.#memory.unsaved = { ...this.#buildRecord('failed'), message, hasBreak };
    await this.#save(this.#memory.unsaved);

    return true;
  }

  /** The reason to delay the run, if any. Ignores other watchers' runs: the lock and the Lease handle those, and also detect a dead holder. */
  #delayReason(): StatusReport | undefined {
    const { poll, environment } = this.#context;
    const { pause } = this.#memory;
    if (poll.run !== undefined && !isHolderOf(UNATTENDED_COMMAND, poll.run.holder))
      return { state: 'waiting', message: `the cluster is being changed by ${poll.run.holder}` };
    return pause?.revision === this.#revision && monotonic(environment.clock) < pause.until ? pause.status : undefined;
  }

  #startBackoff(status: StatusReport): StatusReport {
    const { pause } = this.#memory;
    const ms = pause?.revision === this.#revision ? Math.min(2 * pause.ms, MAX_BACKOFF_MS) : INITIAL_BACKOFF_MS;
    this.#memory.pause = {
      revision: this.#revision,
      ms,
      until: monotonic(this.#context.environment.clock) + ms,
      status,
    };

    return status;
  }

  #remainderStatus(plan: Plan): StatusReport {
    const rest = describeRemainingWork(plan);
    if (rest !== undefined)
      return { state: rest.state, message: rest.message, fix: this.#manualFixText(rest.confirm, rest.hint) };

    const unsettled = this.#context.poll.conditions.find((condition) => !isSettled([condition]));
    const fault = unsettled === undefined ? this.#failedPodTest() : `${unsettled.title}: ${unsettled.message}`;
    const why = fault === undefined ? '' : `: ${fault}`;
    return { state: 'waiting', message: `nothing is left to run, but the cluster is not healthy yet${why}` };
  }

  /** The alert goes out before the run knows what the nodes are left with. */
  #earlyFixText(): string {
    const doctor = `ichor doctor --file ${shellWord(this.#context.state.file)}`;

    return `Fix the cause. \`${doctor}\` shows what is broken now. ${this.#revertText()}`;
  }

  #revertText(): string {
    return this.#context.poll.spec.limits.onFailure === 'revert'
      ? 'The log shows which changes the run reverted.'
      : 'Ichor does not revert a change that breaks a node, because the file has `limits.onFailure: stop`.';
  }

  #heldEditStatus({ message }: Hold): StatusReport {
    return {
      state: 'held',
      message: `it still has an edit that failed before: ${message}`,
      fix: 'Correct that edit, or take it out of the file. Ichor does not send the same edit again.',
    };
  }

  #failure(message: string, { hasBreak }: Pick<ApplyRecord, 'hasBreak'>): StatusReport {
    if (hasBreak === true)
      return { state: 'failed', message, fix: `Correct the edit, or take it out of the file. ${this.#revertText()}` };

    const again = this.#options.branch === undefined ? 'change the file' : 'push a commit, even an empty one';
    return {
      state: 'failed',
      message,
      fix: `The run is not retried automatically. To retry, ${again}. ${this.#manualFixText([])}`,
    };
  }

  #manualFixText(confirm: readonly string[], hint?: string): string {
    const { state, environment } = this.#context;
    const where = state.revision === undefined ? '' : `, in a clone at commit ${shortCommit(state.revision)}`;
    const command = applyCommand(state.file, confirm, environment.simulated);
    // Commands in hints assume the default cluster.yaml, so tell the user to add --file.
    const file = hint?.includes('`ichor ') === true ? [`Add \`--file ${shellWord(state.file)}\` to that command.`] : [];
    return [...(hint === undefined ? [] : [hint]), ...file, `By hand${where}: \`${command}\``].join(' ');
  }

  /** Reports the status. Always returns false, meaning that the cluster was not changed. */
  #report(status: StatusReport, hasRun = false): false {
    const { state, report } = this.#context;
    const subject = state.revision === undefined ? state.file : `Commit ${shortCommit(state.revision)}`;
    const verb = {
      applied: 'is applied to',
      running: 'is being applied to',
      waiting: 'waits on',
      held: 'is held on',
      failed: 'has failed on',
    };
    const summary = `${subject} ${verb[status.state]} ${state.name}: ${status.message}.`;
    const problems: readonly Problem[] =
      status.state === 'failed'
        ? [
            {
              name: 'ApplyFailed',
              subject: shortCommit(this.#revision),
              severity: 'critical',
              summary,
              fix: status.fix,
            },
          ]
        : status.state === 'held'
          ? [{ name: 'ApplyHeld', severity: 'warning', summary, fix: status.fix }]
          : [];
    const wasApplied = this.#currentRecord?.state === 'applied' || this.#currentRecord?.state === 'drifted';
    report(problems, { apply: { ...status, message: summary, revision: this.#revision, hasRun, wasApplied } });

    return false;
  }

  #buildRecord(state: ApplyRecord['state']): ApplyRecord {
    return { v: 1, revision: this.#revision, line: this.#options.branch?.line, state, hold: this.#editHold };
  }

  #write(state: ApplyRecord['state'], unfinished?: ApplyRecord['unfinished']): Promise<void> {
    // Do not write after another replica has taken over.
    this.#context.host.signal.throwIfAborted();
    return this.#save({ ...this.#buildRecord(state), unfinished, beforeUpgrade: this.#beforeUpgrade });
  }

  async #save(record: ApplyRecord): Promise<void> {
    const { environment, state, host } = this.#context;
    await writeApplyRecord(environment.store.records, state.name, record, host.redactor);
    [this.#record, this.#memory.unsaved] = [record, undefined];
  }
}
