/**
 * Implements `watch --apply`: after each observation, decides whether to start a run, and reports the revision's status. The runner decides
 * which steps may run.
 */
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { monotonic } from '../../base/system.ts';
import { isSettled } from '../../health/health.ts';
import {
  barringFindings,
  isEmpty,
  traitsOf,
  UNATTENDED_COMMAND,
  unattendedPart,
  type Plan,
} from '../../lifecycle/core/index.ts';
import { isHolderOf } from '../../observe/facts/holder.ts';
import { APPLIER } from '../watch/drift.ts';
import type { Actor, ActorContext } from '../watch/seams.ts';
import { digestOfSpec } from '../watch/spec-digest.ts';
import { shortCommit, troubleText, type ApplyStatus, type ClusterState, type Problem } from '../watch/state.ts';
import type { Attempt, attempt } from './attempt.ts';
import { rewrittenHint, type Branch } from './branch.ts';
import { rolloutWaitReason, type Order } from './order.ts';
import { digestOfSteps, readApplyRecord, writeApplyRecord, type ApplyRecord } from './record.ts';
import { applyCommand, remainderOf } from './remainder.ts';

export interface ApplierOptions {
  readonly order: Order;
  /** The states of all clusters, including those that other replicas watch. */
  readonly states: () => readonly ClusterState[];
  readonly branch?: Pick<Branch, 'line' | 'includes'> | undefined;
  readonly attempt: typeof attempt;
}

/** In-memory state for one cluster. */
interface Memory {
  /** A failure that is not yet saved in the store. */
  unsaved?: ApplyRecord | undefined;
  /** Backoff after a run that could not start. */
  pause?:
    | { readonly revision: string; readonly ms: number; readonly until: number; readonly said: StatusReport }
    | undefined;
}

type StatusReport = Pick<ApplyStatus, 'state' | 'message' | 'fix'>;

const FIRST_PAUSE_MS = 60_000;
const LONGEST_PAUSE_MS = 30 * 60_000;
/** Limits restarts: a watcher that is always rescheduled onto the node it drains would loop forever. */
const MAX_STARTS = 10;

export function createApplier(options: ApplierOptions): Actor {
  const memories = new Map<string, Memory>();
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
  readonly #turn: ActorContext;
  readonly #options: ApplierOptions;
  readonly #memory: Memory;
  readonly #revision: string;
  readonly #allowed: Plan;
  #record: ApplyRecord | undefined;

  constructor(turn: ActorContext, options: ApplierOptions, memory: Memory) {
    const { spec, plan, observation } = turn.sight;
    [this.#turn, this.#options, this.#memory] = [turn, options, memory];
    this.#revision = turn.state.revision ?? digestOfSpec(spec);
    this.#allowed = unattendedPart(plan, { cluster: spec, observation });
  }

  /** Resolves with whether the cluster was changed. */
  async make(): Promise<boolean> {
    const { state, sight, surroundings } = this.#turn;
    if (this.#memory.unsaved !== undefined) await this.#save(this.#memory.unsaved);
    this.#record = await readApplyRecord(surroundings.store.records, state.name);
    const behind = await this.#whyBehind();
    if (behind !== undefined) return this.#hold(behind);
    const { plan, conditions } = sight;
    if (isEmpty(plan) && barringFindings(plan).length === 0 && isSettled(conditions)) return this.#noteApplied();
    if (this.#own?.state === 'failed') return this.#hold(this.#failure(this.#own.message ?? ''));
    if (this.#own?.state === 'applied') await this.#write('drifted');
    if (this.#allowed.steps.length === 0) return this.#tell(this.#rest(this.#allowed));
    // Apply nothing while newer files are invalid: they may revert this change.
    if (state.fileError !== undefined)
      return this.#hold({ state: 'waiting', message: `newer files have an error: ${troubleText(state.fileError)}` });
    // The rollout order is checked only before the cluster's first run of this revision.
    const parts = { ...this.#options, states: this.#options.states(), records: surroundings.store.records };
    const why = this.#own === undefined ? await rolloutWaitReason(state, parts) : undefined;
    return why === undefined ? this.#run() : this.#hold({ state: 'waiting', message: why });
  }

  /** The stored record, if it is for this revision. */
  get #own(): ApplyRecord | undefined {
    return this.#record?.revision === this.#revision ? this.#record : undefined;
  }

  /** Prevents a rollback by a replica that has not fetched the newest commit, or that started after a force-push. */
  async #whyBehind(): Promise<StatusReport | undefined> {
    const [{ branch }, record, revision] = [this.#options, this.#record, this.#revision];
    if (branch === undefined || record?.line !== branch.line || record.revision === revision) return undefined;
    if (await branch.includes(revision, record.revision, this.#turn.host.signal)) return undefined;
    const message = `the cluster already received commit ${shortCommit(record.revision)}, which this one does not include`;
    return { state: 'held', message, fix: rewrittenHint(revision, record.revision) };
  }

  async #noteApplied(): Promise<boolean> {
    const hasRun = this.#record?.state === 'begun' || this.#record?.state === 'failed';
    if (this.#own?.state !== 'applied') await this.#write('applied');
    this.#memory.pause = undefined;
    const said = { state: 'applied', message: 'the cluster is healthy and matches the cluster file' } as const;
    // Changes that are planned only with consent, such as removing an add-on, do not block other clusters.
    if (hasRun || remainderOf(this.#allowed) === undefined) this.#tell(said, hasRun);
    return remainderOf(this.#allowed) !== undefined && this.#tell(this.#rest(this.#allowed));
  }

  /** Holds the revision back, but still cleans up after an interrupted run, for example by uncordoning. */
  async #hold(said: StatusReport): Promise<boolean> {
    this.#tell(said);
    if (!this.#allowed.steps.some((step) => traitsOf(step).cleansUp) || this.#delayReason() !== undefined) return false;
    const result = await this.#options.attempt(this.#turn, 'leftovers');
    if (result.kind === 'failed' || result.kind === 'refused') this.#pause(said);
    return result.kind === 'ended' && result.hasChanged;
  }

  async #run(): Promise<boolean> {
    const notNow = this.#delayReason();
    if (notNow !== undefined) return this.#tell(notNow);
    const [steps, before] = [digestOfSteps(this.#allowed.steps), this.#own?.unfinished];
    const starts = before?.steps === steps ? before.starts + 1 : 1;
    if (starts > MAX_STARTS) {
      const message = `${MAX_STARTS} runs in a row were interrupted without progress; perhaps \`ichor watch\` can run only on the node that it drains`;
      return this.#conclude({ kind: 'failed', message });
    }
    await this.#write('begun', { steps, starts });
    const { length } = this.#allowed.steps;
    // A refused run is usually refused again, so keep reporting its problem during the retry.
    if (this.#memory.pause?.revision !== this.#revision)
      this.#tell({ state: 'running', message: `${counted(length, 'step')} to run` });
    return this.#conclude(await this.#options.attempt(this.#turn, 'all'));
  }

  async #conclude(result: Attempt): Promise<boolean> {
    if (result.kind === 'interrupted') {
      this.#turn.host.say("The run was interrupted. The cluster's next watcher finishes it.");
      return false;
    }
    if (result.kind !== 'failed') await this.#write('begun');
    if (result.kind === 'superseded') {
      this.#turn.host.say('The run was stopped, because newer files change this cluster. They are planned next.');
      return true;
    }
    if (result.kind === 'ended') {
      this.#memory.pause = undefined;
      // A change triggers an immediate observation, which reports the result.
      return result.hasChanged || this.#tell(this.#rest(result.plan ?? this.#allowed));
    }
    const { kind, message, hint } = result;
    if (kind === 'busy') return this.#tell({ state: 'waiting', message });
    if (kind === 'refused') return this.#tell(this.#pause({ state: 'held', message, fix: this.#command([], hint) }));
    this.#tell(this.#failure(message));
    this.#memory.unsaved = { ...this.#recordOf('failed'), message };
    await this.#save(this.#memory.unsaved);
    return true;
  }

  /** The reason to delay the run, if any. Other watchers' runs are left to the lock and the Lease, which also detect a dead holder. */
  #delayReason(): StatusReport | undefined {
    const [{ sight, surroundings }, { pause }] = [this.#turn, this.#memory];
    if (sight.run !== undefined && !isHolderOf(UNATTENDED_COMMAND, sight.run.holder))
      return { state: 'waiting', message: `the cluster is being changed by ${sight.run.holder}` };
    return pause?.revision === this.#revision && monotonic(surroundings.clock) < pause.until ? pause.said : undefined;
  }

  #pause(said: StatusReport): StatusReport {
    const { pause } = this.#memory;
    const ms = pause?.revision === this.#revision ? Math.min(2 * pause.ms, LONGEST_PAUSE_MS) : FIRST_PAUSE_MS;
    this.#memory.pause = { revision: this.#revision, ms, until: monotonic(this.#turn.surroundings.clock) + ms, said };
    return said;
  }

  #rest(plan: Plan): StatusReport {
    const rest = remainderOf(plan);
    if (rest !== undefined)
      return { state: rest.state, message: rest.message, fix: this.#command(rest.confirm, rest.hint) };
    const unwell = this.#turn.sight.conditions.find((condition) => !isSettled([condition]));
    const why = unwell === undefined ? '' : `: ${unwell.title}: ${unwell.message}`;
    return { state: 'waiting', message: `nothing is left to run, but the cluster is not healthy yet${why}` };
  }

  #failure(message: string): StatusReport {
    const again = this.#options.branch === undefined ? 'change the file' : 'push a commit, even an empty one';
    return {
      state: 'failed',
      message,
      fix: `The run is not retried automatically. To retry, ${again}. ${this.#command([])}`,
    };
  }

  #command(confirm: readonly string[], hint?: string): string {
    const { state, surroundings } = this.#turn;
    const where = state.revision === undefined ? '' : `, in a clone at commit ${shortCommit(state.revision)}`;
    const command = applyCommand(state.file, confirm, surroundings.simulated);
    // Commands in hints assume the default cluster.yaml, so tell the user to add --file.
    const file = hint?.includes('`ichor ') === true ? [`Add \`--file ${shellWord(state.file)}\` to that command.`] : [];
    return [...(hint === undefined ? [] : [hint]), ...file, `By hand${where}: \`${command}\``].join(' ');
  }

  /** Reports the status. Always returns false, meaning that the cluster was not changed. */
  #tell(said: StatusReport, hasRun = false): false {
    const { state, report } = this.#turn;
    const subject = state.revision === undefined ? state.file : `Commit ${shortCommit(state.revision)}`;
    const verb = {
      applied: 'is applied to',
      running: 'is being applied to',
      waiting: 'waits on',
      held: 'is held on',
      failed: 'has failed on',
    };
    const summary = `${subject} ${verb[said.state]} ${state.name}: ${said.message}.`;
    const problems: readonly Problem[] =
      said.state === 'failed'
        ? [{ name: 'ApplyFailed', subject: shortCommit(this.#revision), severity: 'critical', summary, fix: said.fix }]
        : said.state === 'held'
          ? [{ name: 'ApplyHeld', severity: 'warning', summary, fix: said.fix }]
          : [];
    const wasApplied = this.#own?.state === 'applied' || this.#own?.state === 'drifted';
    report(problems, { apply: { ...said, message: summary, revision: this.#revision, hasRun, wasApplied } });
    return false;
  }

  #recordOf(state: ApplyRecord['state']): ApplyRecord {
    return { v: 1, revision: this.#revision, line: this.#options.branch?.line, state };
  }

  #write(state: ApplyRecord['state'], unfinished?: ApplyRecord['unfinished']): Promise<void> {
    // Do not write after another replica has taken over.
    this.#turn.host.signal.throwIfAborted();
    return this.#save({ ...this.#recordOf(state), unfinished });
  }

  async #save(record: ApplyRecord): Promise<void> {
    await writeApplyRecord(this.#turn.surroundings.store.records, this.#turn.state.name, record);
    [this.#record, this.#memory.unsaved] = [record, undefined];
  }
}
