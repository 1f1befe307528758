/** What a killed run has left in the cluster: cordons, suspended budgets, paused GitOps, and gates that are due. */
import { etcdAlarms } from '../../observe/facts/node-state.ts';
import { planGitOps } from '../steps/resume-gitops.ts';
import { planGates } from '../steps/pass-gates.ts';
import { takesTurns } from './invariants.ts';
import { planBudgets } from '../steps/resume-budget.ts';
import type { Step } from '../steps/step.ts';
import type { Draft } from '../steps/draft.ts';
import { planUncordons } from '../steps/uncordon.ts';
import { traitsOf } from '../steps/step-kind.ts';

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
