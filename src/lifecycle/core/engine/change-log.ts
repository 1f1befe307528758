/** Remembers what a round has changed on each node, and what broke. The configs hold the cluster's keys, so they stay in memory. */
import { isInTryMode, readActiveAndStoredConfigs } from '../../../talos-api/resources/machine-config.ts';
import { rebootsNode } from '../plan/disruption-order.ts';
import { openNode } from '../step/change-node.ts';
import type { StepTools } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { changesCniValues, revertsOnFailure, revertMethodOf } from '../step/revert-method.ts';
import type { Break, BreakWatch } from './break-watch.ts';

export interface Change {
  readonly step: Step;
  readonly watch: BreakWatch;
  /** The node's config before the step. It is absent if the file does not ask for reverts, or the step cannot be reverted. */
  readonly former: string | undefined;
  /** The node's config after the step, if it could be read. */
  left?: string;
  broke?: Break;
}

export class ChangeLog {
  readonly #tools: Pick<StepTools, 'cluster' | 'reach'>;
  readonly #formerConfigs = new Map<Step, string>();
  /** The steps that have begun a revertible change of the CNI's values. Helm keeps the previous ones. */
  readonly #sentValues = new Set<Step>();
  readonly #changes = new Map<Step, Change>();

  readonly #windDown: AbortSignal | undefined;

  constructor(tools: Pick<StepTools, 'cluster' | 'reach'>, windDown?: AbortSignal) {
    this.#tools = tools;
    this.#windDown = windDown;
  }

  /** Returns the steps whose calls have reached their nodes, or may have, in the order of those calls. */
  get changes(): readonly Change[] {
    return [...this.#changes.values()];
  }

  /** Returns the changes that can be reverted. */
  get revertible(): readonly Change[] {
    return this.changes.filter(({ step, former }) => former !== undefined || this.#sentValues.has(step));
  }

  /** The changes that are watched. What crashes after a later restart of a node's components is judged by that later step. */
  get newestOfNodes(): readonly Change[] {
    const watched = this.changes.filter(({ watch }) => watch.followed.length > 0);
    return [...new Map(watched.map((change) => [change.step.node, change])).values()];
  }

  /** True if a change that can be taken back was sent, or is being sent. */
  get canRevert(): boolean {
    return this.#sentValues.size > 0 || [...this.#formerConfigs.keys()].some((step) => this.#isSent(step));
  }

  /** A step that reboots may still be draining its node, so only its call counts. Any other sends its config at once. */
  #isSent(step: Step): boolean {
    // New values show their effect only after the restart that follows them.
    if (this.#sentValues.has(step) || (this.#sentValues.size > 0 && traitsOf(step).restartsCni === true)) return true;

    return this.#formerConfigs.has(step) && (this.#changes.has(step) || !rebootsNode(step));
  }

  /** Runs a step. If the run winds down, the step is interrupted, unless it has sent a change that has a way back, or judges those changes. */
  async runStep<T>(step: Step, signal: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const windDown = this.#windDown;
    if (windDown === undefined || traitsOf(step).judgesResult === true) return run(signal);

    const leftOut = new AbortController();
    const leaveOut = (): void => {
      if (!this.#isSent(step)) leftOut.abort(windDown.reason);
    };

    if (windDown.aborted) leaveOut();
    windDown.addEventListener('abort', leaveOut);

    return run(AbortSignal.any([signal, leftOut.signal])).finally(() =>
      windDown.removeEventListener('abort', leaveOut),
    );
  }

  /** Call it before each try of the step's action. The result is false if the step has to wait, since it would have no way back. */
  async keepFormerConfig(step: Step, signal: AbortSignal): Promise<boolean> {
    if (revertsOnFailure(this.#tools.cluster) && changesCniValues(step)) this.#sentValues.add(step);

    const isNeeded = revertsOnFailure(this.#tools.cluster) && ['config', 'version'].includes(revertMethodOf(step).kind);
    if (!isNeeded || this.#formerConfigs.has(step)) return true;

    const former = await this.#readConfig(step, signal);
    if (former !== undefined) this.#formerConfigs.set(step, former);

    return former !== undefined;
  }

  async noteCall(step: Step, watch: BreakWatch, signal: AbortSignal): Promise<void> {
    const change = this.#changes.get(step) ?? { step, watch, former: this.#formerConfigs.get(step) };
    this.#changes.set(step, change);

    if (change.former !== undefined && !rebootsNode(step)) change.left = await this.#readConfig(step, signal);
  }

  /** Records the end of a step. A node that reboots runs its new config only from this moment on. */
  async noteEnd(step: Step, broke: Break | undefined, signal: AbortSignal): Promise<void> {
    const change = this.#changes.get(step);
    if (change === undefined) return;

    change.broke = broke;
    if (change.former !== undefined) change.left ??= await this.#readConfig(step, signal);
  }

  /** Reads the node's config. In try mode it reads the stored one, since Talos reverts the active one by itself. */
  async #readConfig({ node = '' }: Step, signal: AbortSignal): Promise<string | undefined> {
    try {
      const open = await openNode(node, { reach: this.#tools.reach, signal });
      const configs = open && (await readActiveAndStoredConfigs(open.session, open.options));

      return configs && (isInTryMode(configs) ? configs.persistent : configs.active)?.text;
    } catch {
      return undefined;
    }
  }
}
