/** Checks that a step stays done for the stabilisation period that its judgement specifies. */
import type { Judgement } from '../step/step-kind.ts';

export class SteadinessWatch {
  #since: { readonly mark: string; readonly at: number } | undefined;

  /** Returns a wait reason until the stabilisation period is over. */
  whyNotYet(judgement: Judgement, now: number): string | undefined {
    const steady = judgement.kind === 'done' ? judgement.steady : undefined;
    if (steady === undefined) {
      this.#since = undefined;
      return undefined;
    }

    if (this.#since?.mark !== steady.mark) this.#since = { mark: steady.mark, at: now };
    return now - this.#since.at < steady.ms ? steady.waitingFor : undefined;
  }
}
