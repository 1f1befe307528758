/** Restores a PodDisruptionBudget that an earlier run left suspended because it was killed or lost the API. */
import { resumeBudget as resume } from '../../../kubernetes/drain/suspend.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import type { Draft } from '../step/draft.ts';
import { defineStep, done, due, pending } from '../step/step-kind.ts';
import type { ClusterStep } from '../step/step.ts';

type BudgetStep = ClusterStep<{ namespace: string; name: string }>;

export const resumeBudget = defineStep<BudgetStep>({
  kind: 'resume-budget',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  traits: () => ({ isRoutine: true, cleansUp: true }),
  describe: (step) => `restore the PodDisruptionBudget ${budgetName(step)}`,
  judge(step, { kubernetes, suspendedBudgets = [] }) {
    if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
    return suspendedBudgets.some(({ namespace, name }) => `${namespace}/${name}` === budgetName(step))
      ? due(`the PodDisruptionBudget ${budgetName(step)} to be restored`)
      : done('the PodDisruptionBudget is restored');
  },
  action: { run },
});

function budgetName(step: Pick<BudgetStep, 'args'>): string {
  return `${step.args.namespace}/${step.args.name}`;
}

export function planBudgets(draft: Draft): void {
  for (const { namespace, name, by } of draft.input.observation.suspendedBudgets ?? [])
    resumeBudget.add(draft, {
      item: `${namespace}/${name}`,
      args: { namespace, name },
      // `by` is untrusted text from the cluster.
      because: `${visibleText(by)} suspended it and did not restore it`,
      impact: 'live',
      waitingFor: `the PodDisruptionBudget ${namespace}/${name} to be restored`,
      estimateMs: 1_000,
    });
}

async function run(step: BudgetStep, { kubernetes, signal }: StepContext): Promise<ActionOutcome> {
  const objects = kubernetes?.()?.objects;
  if (objects === undefined) return { kind: 'retry', why: 'the Kubernetes API' };
  await resume(objects, { namespace: step.args.namespace, name: step.args.name }, { signal });
  return { kind: 'accepted' };
}
