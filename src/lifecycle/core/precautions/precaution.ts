/** Has the shared definition of the steps that `precautions.ts` inserts before a change. */
import type { StepContext } from '../step/step-context.ts';
import { defineStep, done, due, GO, type StepAction, type StepDefinition, type StepKind } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export interface Precaution<S extends Step>
  extends Pick<StepDefinition<S>, 'kind' | 'describe' | 'outcome'>, Pick<StepAction<S>, 'admit'> {
  /** Verifies its own result, and resolves with the evidence. A rejection blocks the change. */
  run(step: S, context: StepContext): Promise<string>;
}

/** Defines a precaution step. Every run repeats its precautions, since the nodes do not record that one was taken. */
export function definePrecaution<S extends Step>({ run, admit = () => GO, ...definition }: Precaution<S>): StepKind<S> {
  return defineStep<S>({
    ...definition,
    scope: 'control-planes',
    reads: ['stage', 'etcd'],
    readsKubernetes: true,
    deadlineMs: 30 * 60_000,
    traits: () => ({ isPrecaution: true }),
    judge: (step, _observation, _before, accepted = 0) => (accepted > 0 ? done : due)(step.waitingFor),
    action: { admit, run: async (step, context) => ({ kind: 'accepted', evidence: await run(step, context) }) },
  });
}
