/** Replaces the config values that Ichor 0.7.0 wrote into a Node's record of aftereffects with their digests. Every entry stays. */
import { RECORDS } from '../../../kubernetes/records.ts';
import { cleanAftereffects } from '../../../observe/facts/aftereffect-record.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Draft } from '../step/draft.ts';
import { ESTIMATES_MS } from '../step/estimates.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../step/step-kind.ts';
import type { NodeStep } from '../step/step.ts';

type CleanStep = NodeStep<Record<string, never>>;

const ANNOTATION = RECORDS.aftereffects.name;

export const cleanAnnotation = defineStep<CleanStep>({
  kind: 'clean-annotation',
  scope: 'node',
  reads: ['kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  traits: () => ({ isRoutine: true, isIndependent: true }),
  outcome: () => ({ does: [`remove config values from the annotation ${ANNOTATION}`] }),
  describe: ({ node }) => `replace the config values in the annotation ${ANNOTATION} of ${node} with digests`,
  judge,
  action: { run },
});

export function planAnnotationCleaning(draft: Draft): void {
  const { cluster, observation } = draft.input;

  for (const { name } of cluster.nodes) {
    if (draft.barred.has(name) || hasClearValues(observation, name) !== true) continue;

    cleanAnnotation.add(draft, {
      node: name,
      args: {},
      because: 'Ichor 0.7.0 wrote values of the machine config there, where anyone who can read Nodes can see them',
      impact: 'live',
      waitingFor: `the annotation of ${name} to hold only digests`,
      estimateMs: ESTIMATES_MS.apply,
    });
  }
}

/** Undefined if the Node could not be read. */
function hasClearValues(observation: Observation, name: string): boolean | undefined {
  const fact = nodeIn(observation, name)?.facts.kubernetesNode;

  return fact?.kind === 'read' ? fact.value?.aftereffects?.hasClearValues === true : undefined;
}

function judge({ node }: CleanStep, observation: Observation): Judgement {
  const isClear = hasClearValues(observation, node);
  if (isClear === undefined) return pending(`the Node ${node} to be read`);

  return isClear ? due(`Kubernetes to accept the annotation of ${node}`) : done('the annotation holds only digests');
}

async function run({ node }: CleanStep, context: StepContext): Promise<ActionOutcome> {
  const objects = context.kubernetes?.()?.objects;
  const seen = nodeIn(context.observation, node);
  const name = seen && valueOf(seen.facts.kubernetesNode)?.name;
  if (objects === undefined || name === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

  await cleanAftereffects({ objects, name, digest: context.digest, redact: context.redactRecord }, context);
  context.expireNodes?.();

  return { kind: 'accepted' };
}
