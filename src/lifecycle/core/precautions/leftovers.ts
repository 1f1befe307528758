/** What a killed run has left in the cluster: cordons, suspended budgets, paused GitOps, and gates that are due. */
import { etcdAlarms } from '../../../observe/facts/node-state.ts';
import { planGitOps } from './resume-gitops.ts';
import { planGates } from './pass-gates.ts';
import { takesTurns } from '../plan/invariants.ts';
import { planBudgets } from './resume-budget.ts';
import type { Step } from '../step/step.ts';
import type { Draft } from '../step/draft.ts';
import { planUncordons } from './uncordon.ts';
import { traitsOf } from '../step/step-kind.ts';

/** `except`: nodes whose cordon stays. */
export function planLeftovers(draft: Draft, except: readonly string[] = []): void {
  // They are writes: with an alarm of etcd they would keep its repair waiting.
  if (etcdAlarms(draft.input.observation).length > 0) return;
  planUncordons(draft, except);
  planBudgets(draft);
  planGitOps(draft);
  planGates(draft);
}

/** They come first: a step that disrupts a node checks the cordons of the others. */
export function afterLeftovers({ input, steps }: Draft): readonly Step[] {
  const first = steps.filter((step) => traitsOf(step).cleansUp).map(({ id }) => id);
  if (first.length === 0) return steps;
  return steps.map((step) =>
    takesTurns(step, input.observation) ? { ...step, waitsFor: [...new Set([...step.waitsFor, ...first])] } : step,
  );
}
