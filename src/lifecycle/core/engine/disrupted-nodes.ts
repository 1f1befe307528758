/**
 * Tracks the nodes that this run has disrupted. A node counts until its last step ends, or until the disrupting step ends if that has the
 * `endsOutage` trait.
 */
import type { Step } from '../step/step.ts';
import { traitsOf } from '../step/step-kind.ts';

export class DisruptionLog {
  /** Nodes whose gate commands this run's steps started. Tracked so that their gate records are not mistaken for an earlier run's. */
  readonly gated: Set<string> = new Set();
  readonly #open: Map<string, number>;
  readonly #begun = new Map<string, Step>();
  #failed: string | undefined;

  constructor(steps: readonly Step[]) {
    this.#open = new Map();
    for (const step of steps) {
      if (step.node !== undefined) this.#open.set(step.node, (this.#open.get(step.node) ?? 0) + 1);
    }
  }

  begin(step: Step): void {
    if (step.node !== undefined) this.#begun.set(step.node, step);
  }

  /** The id of a failed disruptive step. No other node is disrupted after it. */
  get failed(): string | undefined {
    return this.#failed;
  }

  settle(step: Step, hasFailed = false): void {
    if (step.node === undefined) return;
    if (hasFailed && this.#begun.get(step.node) === step) this.#failed ??= step.id;
    const left = (this.#open.get(step.node) ?? 1) - 1;
    this.#open.set(step.node, left);
    if (left === 0 || (traitsOf(step).endsOutage === true && this.#begun.get(step.node) === step))
      this.#begun.delete(step.node);
  }

  inProgress(): readonly Step[] {
    return [...this.#begun.values()];
  }
}
