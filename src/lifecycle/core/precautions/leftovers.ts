/** Plans the cleanup after a killed run: cordons, suspended budgets, stopped workloads, paused GitOps, and overdue gates. */
import { etcdAlarms } from '../../../observe/facts/node-state.ts';
import { planGitOps } from './resume-gitops.ts';
import { planGates } from './pass-gates.ts';
import { countsTowardDisruptionLimit } from '../plan/invariants.ts';
import { planBudgets } from './resume-budget.ts';
import type { Step } from '../step/step.ts';
import type { Draft } from '../step/draft.ts';
import { planStoppedWorkloads } from './start-workloads.ts';
import { planUncordons } from './uncordon.ts';
import { traitsOf } from '../step/step-kind.ts';

/** Plans the cleanup steps. The nodes in `except` stay cordoned. */
export function planLeftovers(draft: Draft, except: readonly string[] = []): void {
  // Skip the cleanup during an etcd alarm. Its writes would be rejected, and would hold up the steps that clear the alarm.
  if (etcdAlarms(draft.input.observation).length > 0) return;

  planUncordons(draft, except);
  planBudgets(draft);
  planStoppedWorkloads(draft);
  planGitOps(draft);
  planGates(draft);
}

/** Orders cleanup before disruptions, because a disruptive step checks the other nodes' cordons. */
export function afterLeftovers({ input, steps }: Draft): readonly Step[] {
  const first = steps.filter((step) => traitsOf(step).cleansUp).map(({ id }) => id);
  if (first.length === 0) return steps;

  return steps.map((step) =>
    countsTowardDisruptionLimit(step, input.observation)
      ? { ...step, waitsFor: [...new Set([...step.waitsFor, ...first])] }
      : step,
  );
}
