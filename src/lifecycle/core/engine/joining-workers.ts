/**
 * Tracks the workers that join during this run. Each counts as unavailable until it is Ready, because it may be replacing a lost worker. After
 * a killed run, a replacement cannot be distinguished from a new worker.
 */
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';

export class JoiningWorkers {
  readonly #joining: Set<string>;
  readonly #replacing: ReadonlySet<string>;
  #failedStepId: string | undefined;

  constructor(cluster: Fleet, steps: readonly Step[]) {
    const workers = new Set(cluster.nodes.flatMap(({ name, role }) => (role === 'worker' ? name : [])));
    const withStep = (wanted: Traits['milestone']): Set<string> =>
      new Set(
        steps
          .filter((step) => traitsOf(step).milestone === wanted)
          .flatMap(({ node = '' }) => (workers.has(node) ? node : [])),
      );
    this.#joining = withStep('joins');
    this.#replacing = withStep('is-forgotten');
  }

  get names(): readonly string[] {
    return [...this.#joining];
  }

  /** Returns the id of the step at which a replacement worker failed to join. No node is disrupted after that. */
  get failed(): string | undefined {
    return this.#failedStepId;
  }

  /** Stops counting a worker once its join step ends, even in failure, so that a dead machine does not block the others. */
  settle(step: Step, hasFailed: boolean): void {
    const { id, node = '' } = step;
    if (hasFailed && this.#joining.has(node) && this.#replacing.has(node)) this.#failedStepId ??= id;
    if (traitsOf(step).milestone === 'joins') this.#joining.delete(node);
  }
}
