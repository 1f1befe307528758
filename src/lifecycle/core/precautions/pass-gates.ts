/** Runs the overdue gate commands and checks for a node that an interrupted run disrupted. */
import { GATES_DUE, noteGates } from '../../../kubernetes/gates/due-gates.ts';
import { runAfter } from '../step/gate-commands.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { factDigests, plannedStepIds, type Draft } from '../step/draft.ts';
import { defineStep, done, due, pending } from '../step/step-kind.ts';
import type { NodeStep } from '../step/step.ts';
import { withSkipOffer } from '../step/wipes.ts';
import { SKIP_GATES, skippedGates } from '../consent/consent.ts';

export const passGates = defineStep<NodeStep>({
  kind: 'pass-gates',
  scope: 'node',
  reads: ['kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ isRoutine: true, cleansUp: true, endsEarlierRun: true }),
  outcome: () => ({ does: ['run the gates that an interrupted run left unfinished'] }),
  describe: (step) => `run the gates after the disruption of ${step.node}`,
  judge(step, observation) {
    if (observation.kubernetes.kind === 'unread') return pending(`the Kubernetes API (${observation.kubernetes.why})`);
    return registeredNode(step.node, observation)?.areGatesDue === true
      ? due(`the gates to pass for ${step.node}`)
      : done('no gate is due');
  },
  action: { run },
});

/** Gates run after the uncordon, since a check may need the node's pods. */
export function planGates(draft: Draft): void {
  const { cluster, observation } = draft.input;
  for (const { name } of cluster.nodes) {
    const seen = nodeIn(observation, name);
    if (seen?.reached.kind !== 'secure' || registeredNode(name, observation)?.areGatesDue !== true) continue;

    passGates.add(draft, {
      node: name,
      because: `an earlier run ended before the gates had passed (annotation ${GATES_DUE})`,
      impact: 'live',
      facts: factDigests(draft, seen, []),
      waitsFor: plannedStepIds(draft, [`uncordon/${name}`]),
      waitingFor: `the gates to pass for ${name}`,
      estimateMs: 1_000,
    });
  }
}

async function run({ node }: NodeStep, context: StepContext): Promise<ActionOutcome> {
  const { confirmed, gates, observation, signal } = context;
  const objects = context.kubernetes?.()?.objects;
  const registered = registeredNode(node, observation);
  if (objects === undefined || registered === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

  const failed = await runAfter({ ...context, objects, node, registeredAs: registered.name });
  if (failed !== undefined) return { kind: 'retry', why: `the gates to pass: ${failed}` };

  const why = confirmed.has(SKIP_GATES)
    ? undefined
    : await gates?.({ node, when: 'after', skips: skippedGates(confirmed) }, signal);
  if (why !== undefined) return { kind: 'retry', why: withSkipOffer(`the gates to pass: ${why}`, context) };

  if (confirmed.has(SKIP_GATES))
    context.report(`the pending gates for ${node} are skipped because of \`--confirm skip:gates\``);
  await noteGates(objects, registered.name, 'passed', { signal });
  context.expireNodes?.();

  return { kind: 'accepted' };
}
