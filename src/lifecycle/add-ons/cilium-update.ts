/** What Cilium's upgrade guide asks for around an update. */
import { isNotReady, registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { changeNode } from '../core/step/change-node.ts';
import { pullImage } from '../core/step/pull-image.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';

/**
 * Pulls the images on the cluster's nodes, since the chart stops several agents at once. A node that is down holds nothing up: the update
 * may be what repairs it.
 */
export async function pullAgentImages(images: readonly string[], context: StepContext): Promise<ActionOutcome> {
  const { cluster, observation, report } = context;
  const nodes = cluster.nodes.filter(({ name }) => registeredNode(name, observation) && !isNotReady(name, observation));
  for (const image of images) {
    report(`the nodes pull ${image}`);
    const pulls = nodes.map(({ name }) => changeNode({ node: name }, context, (node) => pullImage(node, image, 'cri')));
    const retry = (await Promise.all(pulls)).find(({ kind }) => kind === 'retry');
    if (retry !== undefined) return retry;
  }
  return { kind: 'accepted' };
}
