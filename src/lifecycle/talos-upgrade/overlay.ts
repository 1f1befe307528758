/** Warns if an upgrade changes the overlay that supplies a board's boot files and kernel arguments. The schematic id would not show that. */
import type { WantedImage } from '../../images/drift.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { overlayOf } from '../../spec/lint/boards.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

export function overlayFindings(node: NodeSpec, { facts }: NodeObservation, wanted: WantedImage): readonly Finding[] {
  const running = valueOf(facts.kernelArgs)?.overlay;
  const next = overlayOf(node)?.name;

  // Skip pinned images, whose content is unknown.
  if (running === undefined || running === next || wanted.contentId === undefined) return [];

  return [
    findingAboutNode(node, {
      ...byRule('overlay-changes'),
      message: `${node.name} runs with the overlay ${running}, and its new image has ${next ?? 'none'}: the board may not boot after the upgrade`,
      hint: `To keep the overlay, set hardware+: [${running}]`,
    }),
  ];
}
