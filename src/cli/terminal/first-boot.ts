/** Explains how to boot the machines that a plan is waiting for. */
import { bootAdvice } from '../../catalog/boot.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Colours } from './colours.ts';
import { nodeNames } from '../../base/node-names.ts';

/** `awaited` holds the nodes that a step waits for. Returns undefined if none of them has boot advice. */
export function renderFirstBoot(
  nodes: readonly NodeSpec[],
  awaited: ReadonlySet<string>,
  colours: Colours,
): string | undefined {
  const groups = new Map<string, string[]>();
  for (const node of nodes) {
    if (!awaited.has(node.name)) continue;

    // The suggested commands use the placeholder NODE, so that machines that boot the same way share one set of instructions.
    const { talos, boot, image } = node;
    const facts = { name: 'NODE', talos, secureboot: image.secureboot, kernelArgs: image.kernelArgs };
    const advice = bootAdvice(boot, { ...facts, isNetworkFirst: node.power?.netboot })
      .map((line) => `  ${line}`)
      .join('\n');
    if (advice !== '') groups.set(advice, [...(groups.get(advice) ?? []), node.name]);
  }

  if (groups.size === 0) return undefined;

  return [
    'How to boot the other machines into maintenance mode:',
    ...[...groups].map(([advice, names]) => `${colours.bold(nodeNames(names))}\n${advice}`),
  ].join('\n');
}
