/** Reports one step's progress to the run's listeners. */
import type { IchorError } from '../../../base/errors.ts';
import { monotonic } from '../../../base/system.ts';
import type { ActionOutcome } from '../step/step-context.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import type { Step } from '../step/step.ts';
import type { StepDefinition } from '../step/step-kind.ts';
import type { Engine, StepOutcome } from './engine.ts';
import type { EventBody } from './event.ts';
import type { WaitCause } from './wait-cause.ts';
import { singleLine } from '../../../base/single-line.ts';
import { roughDuration } from '../../../base/duration.ts';
import type { Wait } from './step-wait.ts';
import type { Report } from '../../../base/report.ts';

/** The interval at which a wait is reported again, for listeners that attach late. */
const ANNOUNCE_MS = 10_000;
/** After two minutes a wait is reported less often, to avoid hundreds of identical log lines. */
const LONG_WAIT = { afterMs: 120_000, announceMs: 60_000 } as const;

/** A wait reason that recurs within this time does not count as new, since a crash loop alternates between two states. */
const FLAP_MS = 60_000;

/** A short step is not called overdue before this time. */
const MIN_OVERDUE_MS = 60_000;

export class StepReport {
  readonly #engine: Engine;
  readonly #step: Step;
  readonly #kind: StepDefinition;
  #isAnnounced = false;
  #hasSaidOverdue = false;
  #advice: string | undefined;
  #hint: string | undefined;
  /** The manual task that the user was given. It is cleared when the node goes down or reboots. */
  #manualTask: { readonly instruction: string; readonly before: Observation } | undefined;
  #wait: { readonly what: string; readonly since: number } | undefined;
  /**
   * The displayed wait timer. It keeps running when the reason changes, and resets when the step leaves the
   * queue.
   */
  #displayedTimer: { readonly isQueued: boolean; readonly since: number; readonly at: number } | undefined;
  /** When each wait reason last applied. */
  readonly #reasonSeenAt = new Map<string, number>();

  constructor(engine: Engine, step: Step, kind: StepDefinition) {
    this.#engine = engine;
    this.#step = step;
    this.#kind = kind;
  }

  /** Returns the condition that the step waits for, and since when. */
  get waitsFor(): { readonly what: string; readonly since: number } | undefined {
    return this.#wait;
  }

  get title(): string {
    return this.#kind.describe(this.#step);
  }

  start(): void {
    if (this.#isAnnounced) return;
    this.#isAnnounced = true;
    this.emit({ kind: 'step-started', description: this.title, expectedMs: this.#step.estimateMs });
  }

  ask({ task, instruction }: ActionOutcome & { readonly kind: 'manual' }, before: Observation): void {
    this.#manualTask = { instruction, before };
    this.emit({ kind: 'step-progress', message: `by hand: ${instruction}`, manual: task });
  }

  noteObservation(observation: Observation): void {
    const node = this.#manualTask && nodeIn(observation, this.#step.node ?? '');
    if (node?.reached.kind !== 'secure' || hasRebooted(node, this.#manualTask?.before)) this.#manualTask = undefined;
  }

  /** `cause` is what the doctor's rules find. It is also emitted once as a warning with its hint, since logs omit most waits. */
  wait(condition: string, cause?: WaitCause, isQueued = false, note?: string): void {
    const now = monotonic(this.#engine.clock);
    if (this.#wait?.what !== condition) this.#wait = { what: condition, since: now };
    const what = singleLine(`${this.#waitText(condition, cause, isQueued)}${note === undefined ? '' : `; ${note}`}`);
    const shown =
      this.#displayedTimer?.isQueued === isQueued ? this.#displayedTimer : { isQueued, since: now, at: -Infinity };
    const { since } = shown;
    const isNew = now - (this.#reasonSeenAt.get(what) ?? -Infinity) >= FLAP_MS;
    this.#reasonSeenAt.set(what, now);
    if (!isNew && now - shown.at < (now - since > LONG_WAIT.afterMs ? LONG_WAIT.announceMs : ANNOUNCE_MS)) return;

    this.#displayedTimer = { isQueued, since, at: now };
    const sinceMs = now - since;
    const times = {
      since: this.#engine.clock.now() - sinceMs,
      sinceMs,
      expectedMs: this.#step.estimateMs,
      deadlineMs: this.#kind.deadlineMs,
    };

    if (cause !== undefined && cause.hint !== this.#hint)
      this.progress(
        `warning: ${cause.message.replace(new RegExp(`^${this.#step.node}: `), '')} [${cause.rule}]; hint: ${cause.hint}`,
        'notice',
      );

    this.#hint = cause?.hint ?? this.#hint;
    this.emit({ kind: 'step-waiting', what, ...times });
  }

  /** Says once what an overdue step sees and when it gives up, since logs omit waits. A queue or a person is not waited for by an estimate. */
  noteOverdue({ what, note, patienceMs, isQueued }: Wait, spentMs: number): void {
    const isOverdue = spentMs > Math.max(this.#step.estimateMs, MIN_OVERDUE_MS);
    if (this.#hasSaidOverdue || !isOverdue || this.#kind.hasOwnPatience === true) return;
    if (isQueued === true || this.#manualTask !== undefined) return;

    this.#hasSaidOverdue = true;

    const waitedMs = monotonic(this.#engine.clock) - (this.#wait?.since ?? 0);
    const leftMs = Math.min(this.#kind.deadlineMs - spentMs, (patienceMs ?? Infinity) - waitedMs);
    const seen = singleLine(note === undefined ? what : `${what}; ${note}`);
    this.progress(`still waiting for ${seen}. This step will time out in ${roughDuration(Math.max(0, leftMs))}`);
  }

  /** Reports that the step queues behind other steps. */
  waitForTurn(condition: string): void {
    this.wait(condition, undefined, true);
  }

  #waitText(condition: string, cause: WaitCause | undefined, isQueued: boolean): string {
    if (this.#manualTask !== undefined) return `you to ${this.#manualTask.instruction}`;
    if (cause === undefined) return condition;
    // During a crash loop, show the step's fixed wait reason, since the condition's text changes with every restart.
    return `${cause.isCrashLoop && !isQueued ? this.#step.waitingFor : condition} (${cause.message})`;
  }

  /** Shows a hint once for an overdue node, so that the user can act well before the deadline. */
  advise(hint: string | undefined): void {
    if (hint === undefined || hint === this.#advice) return;
    this.#advice = hint;
    this.progress(`this is taking longer than expected. ${hint}`, 'notice');
  }

  readonly progress: Report = (message, kind) => {
    this.emit({
      kind: 'step-progress',
      message,
      isNotice: kind === 'notice' ? true : undefined,
      isDetail: kind === 'detail' ? true : undefined,
    });
  };

  /** The evidence of the step's action, if it has given one, takes the place of the judgement's. */
  finish(
    { evidence: judged, remark }: { readonly evidence: string; readonly remark?: string },
    ofAction: { readonly evidence?: string; readonly isUnproven?: true } | undefined,
    tookMs: number,
  ): StepOutcome {
    const evidence = ofAction?.evidence ?? judged;
    if (this.#isAnnounced) {
      this.emit({
        kind: 'step-done',
        evidence,
        tookMs,
        remark,
        isUnproven: ofAction?.isUnproven || undefined,
      });
      return { kind: 'done', step: this.#step };
    }

    this.emit({ kind: 'step-skipped', evidence });
    return { kind: 'skipped', step: this.#step };
  }

  fail(error: IchorError): StepOutcome {
    this.start();
    this.emit({
      kind: 'step-failed',
      code: error.code,
      message: error.message,
      hint: error.hint,
    });

    return { kind: 'failed', step: this.#step, error };
  }

  emit(body: EventBody): void {
    const { id, node } = this.#step;
    this.#engine.emit(body, { step: id, node });
  }
}
