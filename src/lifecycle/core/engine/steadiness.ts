/** Checks that a step stays done for the stabilisation period that its judgement specifies. */
import { traitsOf, type Judgement } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export class SteadinessWatch {
  #since: { readonly mark: string; readonly at: number } | undefined;

  /** Returns a wait reason until the stabilisation period is over. */
  whyNotYet(judgement: Judgement, now: number, isTested: boolean): string | undefined {
    const steady = judgement.kind === 'done' ? judgement.steady : undefined;
    if (steady === undefined) {
      this.#since = undefined;
      return undefined;
    }

    if (this.#since?.mark !== steady.mark) this.#since = { mark: steady.mark, at: now };
    const ms = isTested ? (steady.testedMs ?? steady.ms) : steady.ms;
    return now - this.#since.at < ms ? steady.waitingFor : undefined;
  }
}

/** True if a test of the step's change follows it at once. `open` are the steps without an outcome. */
export function isTestedNext({ step, open }: { readonly step: Step; readonly open: ReadonlySet<Step> }): boolean {
  return [...open].some((next) => traitsOf(next).testsChanges === true && next.waitsFor.includes(step.id));
}
