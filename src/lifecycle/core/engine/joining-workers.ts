/**
 * Workers that this run brings into the cluster. They count as unavailable until they are Ready: one may replace a worker that is gone, and after a
 * killed run nothing shows whether it does.
 */
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';

export class JoiningWorkers {
  readonly #joining: Set<string>;
  readonly #replacing: ReadonlySet<string>;
  #failed: string | undefined;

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

  /** Id of a step that left the cluster with one worker less: new hardware did not join. No node is disrupted after that. */
  get failed(): string | undefined {
    return this.#failed;
  }

  /** A machine that never answers does not keep the others waiting for longer than its own steps wait. */
  settle(step: Step, hasFailed: boolean): void {
    const { id, node = '' } = step;
    if (hasFailed && this.#joining.has(node) && this.#replacing.has(node)) this.#failed ??= id;
    if (traitsOf(step).milestone === 'joins') this.#joining.delete(node);
  }
}
