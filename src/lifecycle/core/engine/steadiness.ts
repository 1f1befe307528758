/** Watches whether a step that is done stays done for as long as its judgement asks. */
import type { Judgement } from '../step/step-kind.ts';

export class SteadinessWatch {
  #since: { readonly mark: string; readonly at: number } | undefined;

  /** What is still waited for; undefined when the judgement counts as it is. */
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
