/** Pulls a Kubernetes version's images before anything is changed, so that an unreachable registry is detected early. */
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { pullImage } from '../../core/step/pull-image.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';

type PullStep = NodeStep<{ version: string; images: Texts; kubelet: Texts }>;

export const pullKubernetes = defineStep<PullStep>({
  kind: 'pull-kubernetes',
  scope: 'node',
  reads: ['stage'],
  // Allows for four images, each with Talos' 20-minute pull timeout.
  deadlineMs: 90 * 60_000,
  traits: () => ({ isRoutine: true, pulls: 'kubernetes' }),
  outcome: ({ args }) => ({ ...NO_OUTCOME, finished: `pulled the Kubernetes ${args.version} images` }),
  describe: (step) => `pull the Kubernetes ${step.args.version} images on ${step.node}`,
  // A completed call is proof enough: a pull returns only once the image is present, and is cheap to repeat.
  judge: (step, _observation, _before, accepted = 0) =>
    accepted > 0 ? done(`has ${imagesOf(step).join(', ')}`) : due(`${step.node} to pull the images`),
  action: {
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node)),
  },
});

function imagesOf(step: PullStep): readonly string[] {
  return [...step.args.images, ...step.args.kubelet];
}

async function run(step: PullStep, context: StepContext, node: OpenNode): Promise<void> {
  for (const image of imagesOf(step)) {
    context.report(`${node.name} pulls ${image}`, 'detail');
    // Talos keeps the kubelet's image in a different store from pod images.
    await pullImage(node, image, step.args.kubelet.includes(image) ? 'system' : 'cri', context);
  }
}
