/**
 * Backs up PVCs before a run that ends the Kubernetes API, since no pod can run after its first wipe. In any other run, the step that erases
 * the PVCs saves them itself, after its drain.
 */
import { groupBy } from '../../../base/node-names.ts';
import { counted } from '../../../base/plural.ts';
import { cordonNode, uncordonNode } from '../../../kubernetes/drain/cordon.ts';
import { requireSavable, saveClaims } from '../step/save-claims.ts';
import type { StepContext } from '../step/step-context.ts';
import type { ClusterStep, Texts } from '../step/step.ts';
import { serverOf } from '../step/volume-task.ts';
import { definePrecaution } from './precaution.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';

/** Each entry of `claims` is `NODE NAMESPACE/NAME`. */
type SaveVolumesStep = ClusterStep<{ claims: Texts }>;

export const saveVolumes = definePrecaution<SaveVolumesStep>({
  kind: 'save-volumes',
  describe: ({ args }) => `stop the pods of ${counted(args.claims.length, 'PVC')}, and back up their files`,
  outcome: ({ args }) => ({ does: [], before: `a backup of ${counted(args.claims.length, 'PVC')}` }),
  async run({ args }, context) {
    const byNode = groupBy(args.claims, (entry) => entry.replace(/ .*/, ''));
    for (const node of byNode.keys()) await requireSavable(node, context);

    const cordoned: string[] = [];
    try {
      for (const [node, entries] of byNode) {
        const claims = entries.map((entry) => entry.replace(/.* /, ''));
        await saveClaims({ node, claims, cordon: () => cordon(node, cordoned, context) }, context);
      }
    } catch (reason) {
      await uncordonAll(cordoned, context);
      throw reason;
    }

    return `the PVCs on ${[...byNode.keys()].join(', ')} are backed up`;
  },
});

/** The cordon keeps the pods stopped until the wipe. If the run ends before that, the next one lifts it. */
async function cordon(node: string, cordoned: string[], context: StepContext): Promise<void> {
  const name = nodeObjectName(node, context.observation);
  cordoned.push(name);

  await cordonNode(serverOf(context), name, context.holder ?? 'ichor', { signal: context.signal });
  context.expireNodes?.();
}

async function uncordonAll(names: readonly string[], context: StepContext): Promise<void> {
  for (const name of names) {
    try {
      await uncordonNode(serverOf(context), name, {});
    } catch {
      context.report(`${name} may still be cordoned. The next \`ichor apply\` will uncordon it`, 'notice');
    }
  }

  context.expireNodes?.();
}
