/** A board depends on the boot files and kernel arguments of its overlay, so losing it must not hide behind a new schematic id. */
import type { WantedImage } from '../../images/drift.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { overlayOf } from '../../spec/lint/boards.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { about } from '../core/step/node-finding.ts';

export function overlayFindings(node: NodeSpec, { facts }: NodeObservation, wanted: WantedImage): readonly Finding[] {
  const [running, next] = [valueOf(facts.kernelArgs)?.overlay, overlayOf(node)?.name];
  // The content of an image that the file only names is unknown.
  if (running === undefined || running === next || wanted.contentId === undefined) return [];
  return [
    about(node, {
      ...byRule('overlay-changes'),
      message: `${node.name} runs with the overlay ${running}, and its new image has ${next ?? 'none'}: the board may not boot after the upgrade`,
      hint: `To keep it: hardware+: [${running}]`,
    }),
  ];
}
