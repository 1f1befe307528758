/** Backs up the PVCs that a step erases: once, after the step's drain and before its action. */
import { monotonic } from '../../../base/system.ts';
import { claimsSavedBy, requireSavable, saveClaims } from '../step/save-claims.ts';
import type { StepContext } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { NodeClearing } from './node-clearing.ts';

export class ClaimSaver {
  readonly #step: Step;
  readonly #clearing: NodeClearing;
  #isDone = false;
  /** A backup takes as long as its volumes need, so this time does not count against the step's deadline. */
  tookMs = 0;

  constructor(step: Step, clearing: NodeClearing) {
    this.#step = step;
    this.#clearing = clearing;
  }

  /** Resolves with a wait reason, or with nothing if the step may act. Rejects if the backup fails. */
  async whyNotYet(context: StepContext): Promise<string | undefined> {
    const { node = '' } = this.#step;
    const claims = claimsSavedBy(this.#step);
    if (claims.length === 0 || this.#isDone) return undefined;

    await requireSavable(node, context);

    const cordon = (): Promise<void> => this.#clearing.keepPodsOff(context.observation, context.signal);
    const save = async (): Promise<undefined> => {
      const startedAt = monotonic(context.clock);
      await saveClaims({ node, claims, cordon }, context);
      this.#isDone = true;
      this.tookMs = monotonic(context.clock) - startedAt;
    };
    const clearing = await (traitsOf(this.#step).drains === true ? context.clearNode(save) : save());

    // The facts that admitted the step are as old as the backup took, so the step observes again before it acts.
    return clearing?.kind === 'retry' ? clearing.why : `${node} to be observed after the backup`;
  }
}
