/** Suspends disruption budgets, and pauses their GitOps sync, from the first drain that needs it until the last such node is back. */
import pLimit from 'p-limit';
import { pauseGitOps, resumeGitOps } from '../../../kubernetes/pause-gitops.ts';
import { budgetOf, budgetSelectsPod } from '../../../kubernetes/drain/budgets.ts';
import { listPlacedPods } from '../../../kubernetes/drain/pods.ts';
import { findBudget, resumeBudget, suspendBudget } from '../../../kubernetes/drain/suspend.ts';
import type { NamespacedName, ObjectServer } from '../../../kubernetes/port.ts';
import { DISRUPTION_BUDGETS } from '../../../kubernetes/kinds/workloads.ts';

/** Lists the budgets that the user named with `--confirm suspend:budget/NAMESPACE/NAME`. */
export function confirmedBudgets(confirmed: ReadonlySet<string>): readonly NamespacedName[] {
  return [...confirmed].flatMap((text) => {
    const [kind, namespace = '', name = '', ...rest] = text.split('/');
    return kind === 'suspend:budget' && namespace !== '' && name !== '' && rest.length === 0 ? { namespace, name } : [];
  });
}

export class BudgetHolds {
  readonly #budgets: readonly NamespacedName[];
  readonly #nodes = new Set<string>();
  /** Serialises the calls, so that one node does not restore a budget that another has just suspended. */
  readonly #turn = pLimit(1);

  constructor(confirmed: ReadonlySet<string>) {
    this.#budgets = confirmedBudgets(confirmed);
  }

  /** Suspends the confirmed budgets that cover pods on a cordoned node. Returns what was suspended or paused. */
  take(objects: ObjectServer, node: string, holder: string, signal: AbortSignal): Promise<readonly string[]> {
    return this.#turn(async () => {
      const taken: string[] = [];
      for (const place of this.#budgets) {
        const budget = await findBudget(objects, place, { signal });
        if (budget === undefined) continue;

        const selector = { namespace: place.namespace, fieldSelector: `spec.nodeName=${node}` };
        const pods = await listPlacedPods(objects, { signal }, selector);
        if (!pods.some((pod) => budgetSelectsPod(budgetOf(DISRUPTION_BUDGETS.parse(budget)), pod))) continue;

        // Record the node before the calls, since a response may be lost.
        this.#nodes.add(node);
        taken.push(...(await pauseGitOps(objects, budget, holder, { signal })));
        await suspendBudget(objects, place, holder, { signal });
        taken.push(`the PodDisruptionBudget ${place.namespace}/${place.name}`);
      }

      return taken;
    });
  }

  /** Returns true if a budget is suspended for this node. */
  holds(node: string): boolean {
    return this.#nodes.has(node);
  }

  release(objects: ObjectServer, node: string, signal: AbortSignal): Promise<void> {
    return this.#turn(async () => {
      if (this.#nodes.size === 1 && this.#nodes.has(node)) {
        for (const place of this.#budgets) await resumeBudget(objects, place, { signal });
        await resumeGitOps(objects, { signal });
      }
      this.#nodes.delete(node);
    });
  }
}
