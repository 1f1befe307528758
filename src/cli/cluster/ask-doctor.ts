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

export class RunDoctor {
  readonly #context: IchorContext;
  readonly #target: ClusterTarget;
  readonly #print: (text: string) => void;
  readonly #stalled = new Set<string | undefined>();
  readonly #printed = new Set<string>();
  readonly #ended = new AbortController();
  #pendingDiagnosis: Promise<void> | undefined;

  /** Each cause is printed once. */
  constructor(context: IchorContext, target: ClusterTarget, print: (text: string) => void) {
    this.#context = context;
    this.#target = target;
    this.#print = print;
  }

  /** Runs the doctor in the background, once per stalled step. */
  follow(event: RunEvent): void {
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
    await this.#pendingDiagnosis;
  }

  /** Runs the doctor and prints new causes. */
  async reportCauses(signal: AbortSignal): Promise<void> {
    const deadline = withDeadline(this.#target.environment.clock, DIAGNOSIS_TIMEOUT_MS, signal);
    try {
      const { diagnose, examine } = await import('../../app/diagnosis/doctor.ts');
      const causes = diagnose(
        await examine({ ...this.#context, signal: deadline.signal, say() {} }, { ...this.#target, isDuringRun: true }),
      );
      const keyOf = ({ rule, nodes }: Cause): string => [rule, ...nodes].join(' ');
      const newCauses = causes
        .filter(isObstacle)
        .slice(0, MAX_CAUSES)
        .filter((cause) => !this.#printed.has(keyOf(cause)));
      for (const cause of newCauses) this.#printed.add(keyOf(cause));

      if (newCauses.length > 0)
        this.#print(
          ['The doctor found:', ...newCauses.map((cause) => renderCause(cause, stderrColours(this.#context)))].join(
            '\n',
          ),
        );
    } catch {
      // Ignore the doctor's failure: the run prints its own message anyway.
    } finally {
      deadline.dispose();
    }
  }
}
