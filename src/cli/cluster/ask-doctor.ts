/** Runs the doctor when a run stalls or fails, and prints the causes that the doctor finds. */
import type { ClusterTarget } from '../../app/runs/operate.ts';
import { withDeadline } from '../../base/system.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';
import type { IchorContext } from '../context.ts';
import { stderrColours } from '../output.ts';
import { renderCause } from '../terminal/diagnosis.ts';
import { isObstacle } from '../../health/run-causes.ts';

/** A step counts as stalled after twice its expected time, but no earlier than this. */
const STALLED_MS = 2 * 60_000;
const DIAGNOSIS_TIMEOUT_MS = 60_000;
const MAX_CAUSES = 3;
/** While this step waits for its pods, nothing has been changed yet, and the doctor's reading costs no time. */
const FIRST_TEST = 'probe-pods/before';

export class RunDoctor {
  readonly #context: IchorContext;
  readonly #target: ClusterTarget;
  readonly #print: (text: string) => void;
  readonly #stalled = new Set<string | undefined>();
  readonly #printed = new Set<string>();
  readonly #old = new Set<string>();
  readonly #ended = new AbortController();
  readonly #changesBegin = new AbortController();
  #notingOldCauses: Promise<void> | undefined;
  #pendingDiagnosis: Promise<void> | undefined;

  /** Each cause is printed once. */
  constructor(context: IchorContext, target: ClusterTarget, print: (text: string) => void) {
    this.#context = context;
    this.#target = target;
    this.#print = print;
  }

  /** Runs the doctor in the background, once per stalled step. */
  follow(event: RunEvent): void {
    if (event.step === FIRST_TEST && event.kind === 'step-started') this.#noteOldCauses();
    if (event.step === FIRST_TEST && event.kind === 'step-done') this.#changesBegin.abort();
    if (event.kind !== 'step-waiting' || this.#pendingDiagnosis !== undefined || this.#stalled.has(event.step)) return;
    if (event.sinceMs < Math.max(2 * event.expectedMs, STALLED_MS)) return;

    this.#stalled.add(event.step);
    this.#pendingDiagnosis = this.reportCauses(AbortSignal.any([this.#ended.signal, this.#context.signal])).finally(
      () => {
        this.#pendingDiagnosis = undefined;
      },
    );
  }

  /** Cancels any diagnosis that `follow` started. */
  async stop(): Promise<void> {
    this.#ended.abort();
    await Promise.all([this.#pendingDiagnosis, this.#notingOldCauses]);
  }

  /** Runs the doctor and prints new causes. */
  async reportCauses(signal: AbortSignal): Promise<void> {
    const causes = (await this.#diagnose(signal)).filter((cause) => !this.#old.has(keyOf(cause)));
    const newCauses = causes.slice(0, MAX_CAUSES).filter((cause) => !this.#printed.has(keyOf(cause)));
    for (const cause of newCauses) this.#printed.add(keyOf(cause));

    const colours = stderrColours(this.#context);
    if (newCauses.length > 0)
      this.#print(['The doctor found:', ...newCauses.map((cause) => renderCause(cause, colours))].join('\n'));
  }

  /** What was wrong before the run, and fails no run, has no bearing on this one. */
  #noteOldCauses(): void {
    const signal = AbortSignal.any([this.#ended.signal, this.#changesBegin.signal, this.#context.signal]);

    this.#notingOldCauses ??= this.#diagnose(signal).then((causes) => {
      for (const cause of causes) if (cause.fails !== 'run') this.#old.add(keyOf(cause));
    });
  }

  /** A diagnosis that fails finds nothing, since the run prints its own message anyway. */
  async #diagnose(signal: AbortSignal): Promise<readonly Cause[]> {
    using deadline = withDeadline(this.#target.environment.clock, DIAGNOSIS_TIMEOUT_MS, signal);
    try {
      const { diagnose, examine } = await import('../../app/diagnosis/doctor.ts');
      const host = { ...this.#context, signal: deadline.signal, say() {} };

      return diagnose(await examine(host, { ...this.#target, isDuringRun: true })).filter(isObstacle);
    } catch {
      return [];
    }
  }
}

function keyOf({ rule, nodes, subject = '' }: Cause): string {
  return [rule, subject, ...nodes].join(' ');
}
