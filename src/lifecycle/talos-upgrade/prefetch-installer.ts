/** Pulls an upgrade's installer before the step has its turn. */
import { openNode } from '../core/step/change-node.ts';
import { pullImage } from '../core/step/pull-image.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { NodeStep } from '../core/step/step.ts';
import { installerStore } from './run-installer.ts';

/** Resolves with the image's name on the node; undefined if the node does not answer. */
export async function prefetchInstaller(
  step: NodeStep<{ installer: string }>,
  tools: StepTools,
  signal: AbortSignal,
): Promise<string | undefined> {
  const node = await openNode(step.node, { reach: tools.reach, signal });
  return node === undefined ? undefined : pullImage(node, step.args.installer, await installerStore(node), tools);
}
