/** Takes flannel out of each node's config, and then deletes its objects. Before 1.13, any control plane that still has it would create them again. */
import { findFlannelObjects } from '../../../kubernetes/flannel.ts';
import { readBuiltInManifests } from '../../../observe/facts/bootstrap-manifests.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { changeConfig, type ChangeStep } from '../../config/index.ts';
import { openNode } from '../../core/step/change-node.ts';
import { requireKubernetes } from '../../core/step/cluster-task.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';

/** A config change that never runs without the rest of the migration. */
export const disableFlannel = defineStep<ChangeStep>({
  ...changeConfig,
  kind: 'disable-flannel',
  traits: ({ args }) => ({ sends: args.places, needsComponents: args.restarts, continuesOutage: true }),
});

type RemoveStep = ClusterStep<{ removesProxy: boolean }>;

export const removeFlannel = defineStep<RemoveStep>({
  kind: 'remove-flannel',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 10 * 60_000,
  describe: (step) => `delete ${subjectOf(step)}`,
  outcome: () => ({ change: 'remove' }),
  judge,
  action: { run },
});

function subjectOf({ args }: RemoveStep): string {
  return args.removesProxy ? 'flannel and kube-proxy' : 'flannel';
}

function judge(step: RemoveStep, { flannel }: Observation): Judgement {
  if (flannel?.kind !== 'read') return pending(`the flannel objects (${flannel?.why ?? 'not read'})`);
  const { hasObjects, hasProxy } = flannel.value;
  return hasObjects || (hasProxy && step.args.removesProxy)
    ? due(`${subjectOf(step)} to be gone`, '`kubectl -n kube-system get pods -o wide` shows the pods that are left.')
    : done(`${subjectOf(step)} removed`);
}

async function run({ args }: RemoveStep, context: StepContext): Promise<ActionOutcome> {
  const { cluster, signal } = context;
  for (const { name } of controlPlanes(cluster)) {
    const node = await openNode(name, context);
    const manifests = node && (await readBuiltInManifests(node.session, node.options));
    if (manifests === undefined || manifests.has('05-flannel') || (args.removesProxy && manifests.has('10-kube-proxy')))
      return { kind: 'retry', why: `${name} to drop the manifests that its config no longer has` };
  }

  const { objects } = requireKubernetes(context);
  for (const { address, live } of await findFlannelObjects(objects, args.removesProxy, { signal }))
    await objects.remove(address, live.metadata.uid, { signal });
  return { kind: 'accepted' };
}
