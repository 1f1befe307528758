/**
 * Tracks the nodes that this run has disrupted. A node counts until its last step ends, or until the disrupting step ends if that has the
 * `endsOutage` trait.
 */
import type { Step } from '../step/step.ts';
import { traitsOf } from '../step/step-kind.ts';

export class DisruptionLog {
  /**
   * This run's steps have started the gate commands of these nodes, so their gate records must not be mistaken for an
   * earlier run's.
   */
  readonly gatedNodes: Set<string> = new Set();
  readonly #remainingStepCounts: Map<string, number>;
  readonly #activeDisruptions = new Map<string, Step>();
  #failedStepId: string | undefined;

  constructor(steps: readonly Step[]) {
    this.#remainingStepCounts = new Map();
    for (const step of steps) {
      if (step.node !== undefined && !waitsForOtherNodes(step))
        this.#remainingStepCounts.set(step.node, (this.#remainingStepCounts.get(step.node) ?? 0) + 1);
    }
  }

  begin(step: Step): void {
    if (step.node !== undefined) this.#activeDisruptions.set(step.node, step);
  }

  /** Returns the id of a failed disruptive step. No other node is disrupted after it. */
  get failed(): string | undefined {
    return this.#failedStepId;
  }

  settle(step: Step, hasFailed = false): void {
    if (step.node === undefined) return;

    if (hasFailed && this.#activeDisruptions.get(step.node) === step) this.#failedStepId ??= step.id;
    if (waitsForOtherNodes(step)) return void this.#activeDisruptions.delete(step.node);

    const left = (this.#remainingStepCounts.get(step.node) ?? 1) - 1;
    this.#remainingStepCounts.set(step.node, left);
    if (left === 0 || (traitsOf(step).endsOutage === true && this.#activeDisruptions.get(step.node) === step))
      this.#activeDisruptions.delete(step.node);
  }

  inProgress(): readonly Step[] {
    return [...this.#activeDisruptions.values()];
  }
}

/** Such a step must not keep its node counted, or the other nodes could never have their turn. */
function waitsForOtherNodes(step: Step): boolean {
  const { continuesOutage, followsAllNodes } = traitsOf(step);
  return continuesOutage === true || followsAllNodes === true;
}
