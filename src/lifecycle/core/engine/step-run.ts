/** Runs one step to its outcome: observe, judge, act if needed and allowed, and repeat. All waiting for a step happens in this loop. */
import { hasSecondNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { assertNever, IchorError, messageOf } from '../../../base/errors.ts';
import { monotonic } from '../../../base/system.ts';
import { AwaitedPod } from './awaited-pod.ts';
import type { BudgetHolds } from './budget-holds.ts';
import { ClaimSaver } from './claim-saver.ts';
import { observeBeforeDisruption, type Clearance } from './disruption-gate.ts';
import type { Engine, StepOutcome } from './engine.ts';
import { letControlPlanesBegin, type HeadStart } from './control-planes-first.ts';
import type { JoiningWorkers } from './joining-workers.ts';
import { NodeClearing } from './node-clearing.ts';
import { takesControlPlaneAway, countsTowardDisruptionLimit } from '../plan/invariants.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import type { ReleaseSlot, Limiter } from '../../../observe/discovery/concurrency-limit.ts';
import { monotonicTime, nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { observeRequestFor, waitForNextPoll, wholeRequest, type LastPoll } from './step-polling.ts';
import { StepReport } from './step-report.ts';
import { createWait, type Wait } from './step-wait.ts';
import { deadEndError, WaitCauses, type RoundState } from './wait-cause.ts';
import type { Step } from '../step/step.ts';
import type { ActionOutcome, Clearing, StepContext } from '../step/step-context.ts';
import {
  traitsOf,
  type Judgement,
  type StepAction,
  type StepDefinition,
  type WhileWaiting,
} from '../step/step-kind.ts';
import { startViolations } from './start-violations.ts';
import { isTestedNext, SteadinessWatch } from './steadiness.ts';
import { OwnerWait } from './owner-wait.ts';
import { breakError, BreakWatch } from './break-watch.ts';
import { BrokenError, revertsOnFailure, revertMethodOf } from '../step/revert-method.ts';
import { failedAgentError, deadlineError, isLostReply, judgedError } from './step-errors.ts';
import { vacateVip } from '../step/move-vip.ts';
import { endBackOff } from '../step/end-back-off.ts';
import { BootNews } from './boot-news.ts';
import { viewOfRound } from './round-view.ts';
import { StartLimits } from './start-limits.ts';
import { Standstill } from './standstill.ts';

export interface StepRunDeps extends RoundState, Pick<StepContext, 'prefetched'> {
  readonly engine: Engine;
  readonly polls: Limiter;
  readonly actions: Limiter;
  readonly joining: JoiningWorkers;
  readonly budgets: BudgetHolds;
  readonly headStart: HeadStart;
  readonly role: NodeSpec['role'];
  readonly step: Step;
  readonly kind: StepDefinition;
}

/** A node gets this long to show the effect of a call. */
const SETTLE_MS = 5_000;
/** The minimum downtime before a node counts as overdue, however short the step's estimate. */
const MIN_OVERDUE_MS = 3 * 60_000;

type IterationResult =
  | { readonly kind: 'end'; readonly outcome: StepOutcome }
  | { readonly kind: 'wait'; readonly wait: Wait }
  /** The step is ready to act, but the concurrency limit is reached. */
  | { readonly kind: 'queue' };

type Done = Extract<Judgement, { readonly kind: 'done' }>;
type Pending = Extract<Judgement, { readonly kind: 'pending' }>;

export class StepRun {
  readonly #deps: StepRunDeps;
  /** The start time, shifted to exclude time spent in a queue. */
  #startedAt: number;
  /** Before this time, an observation does not prove that the last call had no effect. */
  #settledAt = 0;
  /** The last observation showed that the call has not taken effect. */
  #isDue = false;
  #observationBeforeCall: Observation | undefined;
  #acceptedCalls = 0;
  readonly #claims: ClaimSaver;
  #accepted: Extract<ActionOutcome, { readonly kind: 'accepted' }> | undefined;
  readonly #endBackOff: WhileWaiting;
  readonly #report: StepReport;
  readonly #steadiness = new SteadinessWatch();
  readonly #standstill = new Standstill();
  readonly #ownerWait = new OwnerWait();
  #lastSeen = '';
  readonly #causes: WaitCauses;
  readonly #breaks: BreakWatch;
  readonly #awaitedPod: AwaitedPod;
  readonly #whileWaiting: ReturnType<NonNullable<StepDefinition['whileWaiting']>>;
  readonly #bootNews: BootNews;
  /** When something was last seen to change. */
  #changedAt: number;
  readonly #limits: StartLimits;
  readonly #clearing: NodeClearing;
  /** True if the action is prepared but a gate was closed. Only the gates are polled until they open. */
  #isAtGate = false;
  #latestObservation: Observation | undefined;
  /** Releases the action slot. A queued step takes its slot before it observes, so that it acts on a fresh observation. */
  #releaseSlot: ReleaseSlot | undefined;

  constructor(deps: StepRunDeps) {
    this.#deps = deps;
    this.#startedAt = monotonic(deps.engine.clock);
    this.#changedAt = this.#startedAt;
    this.#report = new StepReport(deps.engine, deps.step, deps.kind);
    this.#causes = new WaitCauses(deps.engine.tools, deps.step, deps);
    this.#breaks = new BreakWatch(deps.engine, deps.step);
    this.#awaitedPod = new AwaitedPod(deps.engine.tools);
    this.#limits = new StartLimits(deps, this.#report.title);
    this.#bootNews = new BootNews(deps.engine.tools, deps.step);

    const report = this.#report.progress;
    const { engine, step } = deps;
    this.#whileWaiting = deps.kind.whileWaiting?.(step, engine.tools, report);
    this.#endBackOff = endBackOff(step.node ?? '', engine.tools, report);
    this.#clearing = new NodeClearing({ ...engine, ...deps, node: step.node ?? '', report });
    this.#claims = new ClaimSaver(step, this.#clearing);
  }

  async run(signal: AbortSignal): Promise<StepOutcome> {
    const { engine, step } = this.#deps;
    const outcome = await this.#runToEnd(signal);
    if (engine.changes === undefined || signal.aborted) return outcome;

    const broke = await this.#breaks.explainOutcome(outcome, this.#latestObservation, signal);
    await engine.changes.noteEnd(step, broke, signal);

    return outcome;
  }

  async #runToEnd(signal: AbortSignal): Promise<StepOutcome> {
    try {
      await letControlPlanesBegin(this.#deps, this.#report, signal);
      return await this.#loop(signal);
    } catch (reason) {
      if (signal.aborted) return { kind: 'interrupted', step: this.#deps.step };
      return this.#report.fail(
        reason instanceof IchorError
          ? reason
          : new IchorError('internal', `${this.#report.title}: ${messageOf(reason)}`, { cause: reason }),
      );
    } finally {
      await this.#clearing.restoreAnyway(this.#isAway());
    }
  }

  get latestObservation(): Observation | undefined {
    return this.#latestObservation;
  }

  #isAway(): boolean {
    const seen =
      this.#latestObservation === undefined ? undefined : nodeIn(this.#latestObservation, this.#deps.step.node ?? '');
    return seen !== undefined && seen.reached.kind !== 'secure';
  }

  async #loop(signal: AbortSignal): Promise<StepOutcome> {
    const { engine, kind } = this.#deps;
    for (;;) {
      signal.throwIfAborted();
      const polledAt = monotonic(engine.clock);
      const accepted = this.#acceptedCalls;
      const turn = await this.#observeAndAct(signal);
      if (turn.kind === 'end') return turn.outcome;
      if (turn.kind === 'queue') {
        await this.#queue(signal);
        continue;
      }

      const known = this.#bootNews.addTo(turn.wait, this.#latestObservation);
      const cause = await this.#causes.current(known, this.#latestObservation, this.#isDue, signal);
      const podNote = await this.#awaitedPod.note(known.what, this.#latestObservation, signal);
      const wait = { ...known, note: known.note ?? this.#causes.bootNote(this.#latestObservation) ?? podNote };
      if (cause?.isFinal === true) return this.#report.fail(deadEndError(cause));

      const { keepsCrashing } = this.#awaitedPod;
      const agentError = failedAgentError(this.#deps.step, wait, { keepsCrashing, changes: engine.changes });
      if (agentError !== undefined) return this.#report.fail(agentError);

      const broke = this.#isDue ? undefined : await this.#breaks.follow(this.#latestObservation, signal);
      if (broke !== undefined) return this.#report.fail(await breakError(engine, this.#deps.step, broke, signal));

      const spent = monotonic(engine.clock) - this.#startedAt - this.#claims.tookMs;
      const isStill = this.#standstill.hasLasted(cause && this.#markOfWait(wait), monotonic(engine.clock));
      if (spent >= kind.deadlineMs || isStill) return this.#report.fail(deadlineError(this.#deps, wait, spent, cause));

      this.#report.wait(wait.what, cause, wait.isQueued !== undefined, wait.note);
      this.#report.noteOverdue(wait, spent);
      const awayMs = Math.min(
        spent,
        monotonic(engine.clock) - (this.#observationBeforeCall ? monotonicTime(this.#observationBeforeCall) : 0),
      );
      if (awayMs > Math.max(this.#deps.step.estimateMs, MIN_OVERDUE_MS) && this.#isAway())
        this.#report.advise(wait.hint);
      const { patienceMs } = wait;
      const waited = monotonic(engine.clock) - (this.#report.waitsFor?.since ?? polledAt);
      if (patienceMs !== undefined && waited >= patienceMs)
        return this.#report.fail(deadlineError(this.#deps, wait, waited, cause));

      // A precaution has verified its own result, so there is no effect to wait for.
      if (this.#acceptedCalls > accepted && traitsOf(this.#deps.step).isPrecaution === true) continue;

      await waitForNextPoll(this.#deps, this.#pollState(polledAt), kind.deadlineMs - spent, signal);
      if (wait.isQueued === true || this.#ownerWait.isWaiting) this.#startedAt += monotonic(engine.clock) - polledAt;
    }
  }

  /** Undefined for a wait for a person, a machine that is away, another step or controller, or one with a limit of its own. */
  #markOfWait({ what, note, isQueued, patienceMs }: Wait): string | undefined {
    const isOfOthers =
      isQueued !== undefined || this.#settledAt === Infinity || this.#ownerWait.isWaiting || this.#isAtGate;

    // Talos itself ends the first boot of an upgrade that does not finish.
    const { upgrades, endsEarlierRun } = traitsOf(this.#deps.step);
    const hasOwnLimit = patienceMs !== undefined || upgrades !== undefined || endsEarlierRun === true;

    return isOfOthers || hasOwnLimit || this.#isAway() ? undefined : `${what} ${note}`;
  }

  async #observeAndAct(signal: AbortSignal): Promise<IterationResult> {
    try {
      return await this.#advance(await this.#observe(signal), signal);
    } finally {
      this.#releaseSlot?.();
      this.#releaseSlot = undefined;
    }
  }

  /** Waits for an action slot, which is held for one observation and the resulting action. */
  async #queue(signal: AbortSignal): Promise<void> {
    const { actions, engine } = this.#deps;
    this.#report.waitForTurn('its turn');
    const since = monotonic(engine.clock);
    this.#releaseSlot = await actions.enter(signal);
    this.#startedAt += monotonic(engine.clock) - since;
  }

  /** Judges the step by the observation, and then ends it, waits, or makes its call. */
  async #advance(observation: Observation, signal: AbortSignal): Promise<IterationResult> {
    const { step, kind, engine } = this.#deps;

    // A node that this step has begun to disrupt is finished first, even if another controller starts an upgrade.
    const hasBegun = this.#observationBeforeCall !== undefined && !this.#isAtGate;
    const wasHeld = this.#ownerWait.isWaiting;
    const held = hasBegun ? undefined : this.#ownerWait.judge(step, observation, engine.tools.confirmed);
    const judgement = held ?? kind.judge(step, observation, this.#observationBeforeCall, this.#acceptedCalls);

    const unsteady = this.#steadiness.whyNotYet(judgement, monotonicTime(observation), isTestedNext(this.#deps));
    if (judgement.kind === 'done') this.#isDue = false;
    if (unsteady !== undefined) return { kind: 'wait', wait: createWait(unsteady) };

    switch (judgement.kind) {
      case 'done':
        return this.#finish(judgement, observation, signal);
      case 'replan':
        return this.#deferToNextPlan(judgement.why);
      case 'failed':
        return { kind: 'end', outcome: this.#report.fail(judgedError(judgement, this.#report.waitsFor?.what)) };
      case 'pending':
        if (held === undefined) this.#announceStart(judgement, observation);
        // Logs omit waits, and this one may take an hour.
        else if (!wasHeld) this.#report.progress(`waiting for ${judgement.waitingFor}`);

        return this.#callOrWait(judgement, observation, signal);
      default:
        return assertNever(judgement);
    }
  }

  /** Ends a step that is done, once the cluster has recovered from it. */
  async #finish(judgement: Done, observation: Observation, signal: AbortSignal): Promise<IterationResult> {
    const down = this.#breaks.whyNotBack(observation);
    if (down !== undefined) {
      await this.#endBackOff(observation, signal);
      return { kind: 'wait', wait: { ...createWait(down), isFault: true } };
    }

    const wait = await this.#clearing.finish(observation, this.#isAway(), signal);
    if (wait !== undefined) return { kind: 'wait', wait };

    const tookMs = monotonic(this.#deps.engine.clock) - this.#startedAt;
    return { kind: 'end', outcome: this.#report.finish(judgement, this.#accepted, tookMs) };
  }

  /** A step that is waiting for its turn is not announced, since it would seem to have started. */
  #announceStart({ isDue }: Pending, observation: Observation): void {
    if (isDue !== true || !countsTowardDisruptionLimit(this.#deps.step, observation)) this.#report.start();
  }

  async #callOrWait(judgement: Pending, observation: Observation, signal: AbortSignal): Promise<IterationResult> {
    const { action } = this.#deps.kind;
    const acceptedBefore = this.#acceptedCalls;
    this.#isDue = judgement.isDue === true;

    // The user has done the manual task, so the step may make another call.
    if (!this.#isDue && this.#settledAt === Infinity) this.#settledAt = 0;

    if (action !== undefined && this.#mayCall()) {
      const result = await this.#act(action, observation, signal);

      // After a repeated call, or if the node went down after an earlier call, the judgement has the better reason to wait.
      const hasRepeatedCall = acceptedBefore > 0 && acceptedBefore !== this.#acceptedCalls;
      const hasCalledEarlier = this.#observationBeforeCall !== undefined && this.#observationBeforeCall !== observation;
      const isGone = result.kind === 'wait' && hasCalledEarlier && this.#isAway();
      if (!hasRepeatedCall && !isGone) return result;
    }

    const advice = await this.#whileWaiting?.(observation, signal);
    return { kind: 'wait', wait: { ...judgement, ...advice, what: judgement.waitingFor } };
  }

  /** Defers the step to the next plan. */
  #deferToNextPlan(why: string): IterationResult {
    this.#report.emit({ kind: 'step-replanned', why });
    return { kind: 'end', outcome: { kind: 'replanned', step: this.#deps.step } };
  }

  #missesWindow(observation: Observation): boolean {
    return this.#deps.engine.isInTime?.(this.#deps.step, observation) === false;
  }

  async #act(action: StepAction, observation: Observation, signal: AbortSignal): Promise<IterationResult> {
    const { step, disruptions, joining } = this.#deps;
    const admission = action.admit?.(step, observation, this.#acceptedCalls);
    if (admission?.kind === 'wait') return { kind: 'wait', wait: createWait(admission.waitingFor, admission.hint) };

    const unsafe = await this.#clearing.wipeGate.whyNotYet(observation, signal);
    if (unsafe !== undefined) return { kind: 'wait', wait: unsafe };

    const clearance = await this.#observePeers(observation, signal);
    const failed = disruptions.failed ?? joining.failed;
    if (failed !== undefined && countsTowardDisruptionLimit(step, observation)) {
      this.#report.emit({ kind: 'step-blocked', by: failed });
      return { kind: 'end', outcome: { kind: 'blocked', step, by: failed } };
    }

    if (clearance.kind === 'wait') return { kind: 'wait', wait: createWait(clearance.waitingFor) };
    if (this.#missesWindow(observation)) return this.#deferToNextPlan('too little of its maintenance window is left');

    // No await between here and `begin`, or two concurrent steps could both pass the limit check.
    const limit = this.#limits.whyNotNow(clearance.observation);
    if (limit !== undefined) return { kind: 'wait', wait: limit };

    this.#releaseSlot ??= this.#deps.actions.tryEnter();
    if (this.#releaseSlot === undefined) return { kind: 'queue' };

    if (countsTowardDisruptionLimit(step, observation)) disruptions.begin(step);
    this.#observationBeforeCall = observation;
    this.#report.start();
    return { kind: 'wait', wait: createWait(await this.#call(action, observation, signal)) };
  }

  /**
   * Checks the Lease and observes the node's peers. Skips both if an invariant is already violated, unless the violation may come from a renamed
   * machine's old Node.
   */
  async #observePeers(observation: Observation, signal: AbortSignal): Promise<Clearance> {
    const { engine, step } = this.#deps;
    const isDisruptive = countsTowardDisruptionLimit(step, observation);
    if (isDisruptive && startViolations(this.#deps, observation).length > 0 && !hasSecondNode(observation))
      return { kind: 'seen', observation };

    const waitingFor = await engine.lease?.admit(step, observation, signal);
    if (waitingFor !== undefined) return { kind: 'wait', waitingFor };

    return isDisruptive ? observeBeforeDisruption(engine, observation, step, signal) : { kind: 'seen', observation };
  }

  /** Checks the other nodes both before and after the drain, since the preparation and the drain can each take minutes. */
  async #clearNode(observation: Observation, signal: AbortSignal, whenEmpty?: () => Promise<void>): Promise<Clearing> {
    const whyNotNow = async (): Promise<string | undefined> => {
      const clearance = await this.#observePeers(observation, signal);
      return clearance.kind === 'wait' ? clearance.waitingFor : this.#limits.whyNotNow(clearance.observation)?.what;
    };
    const before = (await whyNotNow()) ?? (await this.#checkGates(observation, signal));
    if (before !== undefined) return { kind: 'retry', why: before };

    const isDrained = await this.#clearing.clear(observation, signal, traitsOf(this.#deps.step));
    if (this.#missesWindow(observation)) return { kind: 'retry', why: 'another window' };

    await whenEmpty?.();
    const after = this.#clearing.hasCordoned || whenEmpty !== undefined ? await whyNotNow() : undefined;
    if (after !== undefined) return { kind: 'retry', why: after };

    const unsafe = await this.#clearing.wipeGate.whyNotYet(observation, signal);
    if (unsafe !== undefined) return { kind: 'retry', why: unsafe.what };

    await this.#clearing.markPossiblyDown(traitsOf(this.#deps.step), signal);
    return { kind: 'cleared', isDrained };
  }

  async #checkGates(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const why = await this.#clearing.whyNotYet(observation, signal);
    this.#isAtGate = why !== undefined;
    return why;
  }

  /** Runs the action and returns the next wait reason. */
  async #call(action: StepAction, observation: Observation, signal: AbortSignal): Promise<string> {
    const { engine, step } = this.#deps;
    const closed = this.#isAtGate ? await this.#checkGates(observation, signal) : undefined;
    if (closed !== undefined) return closed;

    const context = {
      ...engine.tools,
      signal,
      observation,
      holder: engine.lease?.holder,
      round: engine.changes && viewOfRound(engine, engine.changes, this.#deps.open),
      precedesWipe: this.#clearing.precedesWipe,
      prefetched: this.#deps.prefetched,
      observeAll: () => engine.observer.observe(wholeRequest(engine), signal),
      report: this.#report.progress,
      clearNode: (whenEmpty?: () => Promise<void>) => this.#clearNode(observation, signal, whenEmpty),
    };
    const unsaved = await this.#claims.whyNotYet(context);
    if (unsaved !== undefined) return unsaved;
    if ((await engine.changes?.keepFormerConfig(step, signal)) === false) return `${step.node} to report its config`;

    if (this.#acceptedCalls === 0 && takesControlPlaneAway(step, engine.cluster, observation))
      await vacateVip(step.node, context);

    // A repair goes out whatever can be read, since it is never taken back.
    const isRead = await this.#breaks.noteBefore(observation, signal);
    if (!isRead && revertsOnFailure(engine.cluster) && ['config', 'version'].includes(revertMethodOf(step).kind))
      return `${step.node} to report the state of its services`;

    await engine.lease?.prepareFor(step);
    await this.#causes.noteCrashes(observation, signal);
    let outcome: ActionOutcome;

    try {
      outcome = await action.run(step, context).finally(() => {
        this.#deps.headStart.markBegun(step.id);
      });
    } catch (reason) {
      if (reason instanceof BrokenError) await this.#noteCall(signal);
      if (signal.aborted || !isLostReply(reason)) throw reason;
      await this.#noteCall(signal);
      this.#settledAt = monotonic(engine.clock) + (action.settleMs ?? SETTLE_MS);
      this.#report.progress(`the response was lost (${messageOf(reason)}); checking what happened`);
      return `${step.node ?? 'the cluster'} to show whether the call arrived`;
    }

    if (outcome.kind === 'retry') return outcome.why;

    this.#acceptedCalls += 1;
    this.#causes.noteCall(observation);
    this.#accepted = outcome.kind === 'accepted' ? outcome : undefined;
    this.#settledAt = outcome.kind === 'manual' ? Infinity : monotonic(engine.clock) + (action.settleMs ?? SETTLE_MS);
    if (outcome.kind === 'manual') this.#report.ask(outcome, observation);
    else if (this.#accepted?.evidence === undefined) this.#report.progress('accepted');
    await this.#noteCall(signal);

    return step.waitingFor;
  }

  async #noteCall(signal: AbortSignal): Promise<void> {
    const { engine, step } = this.#deps;
    this.#breaks.noteCall();
    await Promise.all([engine.onCalled?.(step), engine.changes?.noteCall(step, this.#breaks, signal)]);
  }

  #pollState(polledAt: number): LastPoll {
    const { engine, kind, step } = this.#deps;
    const now = monotonic(engine.clock);

    return {
      pollMs: now - polledAt,
      quietMs: now - this.#changedAt,
      mayAct: kind.action !== undefined && this.#mayCall(),
      awaitsBoot: ['reboot', 'upgrade'].includes(step.impact) && this.#acceptedCalls > 0 && !this.#isAway(),
    };
  }

  #mayCall(): boolean {
    return this.#isDue && monotonic(this.#deps.engine.clock) >= this.#settledAt;
  }

  async #observe(signal: AbortSignal): Promise<Observation> {
    const { engine, polls, step, kind } = this.#deps;
    const request = {
      ...observeRequestFor(engine, kind, step),
      recentWillDo: kind.action === undefined && this.#lastSeen === '',
    };
    const observation = await polls.run(() => engine.observer.observe(request, signal));
    await engine.lease?.follow(observation, signal);
    this.#latestObservation = observation;
    this.#report.noteObservation(observation);
    const seen = JSON.stringify(
      observation.nodes.map(({ reached, facts }) => [reached, request.facts.map((name) => facts[name])]),
    );

    if (seen !== this.#lastSeen) {
      this.#changedAt = monotonic(engine.clock);
      this.#report.emit({ kind: 'observed', nodes: observation.nodes, complete: false });
    }

    this.#lastSeen = seen;
    return observation;
  }
}
