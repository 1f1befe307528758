/**
 * Which nodes this run has taken away and not yet seen back: a node counts until the last of its steps has an outcome, unless the step that took it
 * away has seen it back (`endsOutage`).
 */
import type { Step } from '../step/step.ts';
import { traitsOf } from '../step/step-kind.ts';

export class DisruptionLog {
  /** Nodes for which these steps have begun the commands of gates. Their records are not those of an earlier run. */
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

  /** Id of a step with which a node was taken away, or was to be, and that has failed: no other node goes after that. */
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
