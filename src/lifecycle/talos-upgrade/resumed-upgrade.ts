/** Handles an upgrade that a killed run began. The node is drained, and may have the new image on its disk. */
import { shellWord } from '../../base/shell-word.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { withoutSteps, type Plan } from '../core/plan/plan.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { upgrade } from './steps/upgrade.ts';

export function unbootedImageFindings(node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const image = valueOf(facts.unbootedImage);
  if (image == null) return [];
  const message = `${node.name} has ${image} installed, and any reboot starts it`;
  const hint = `\`ichor apply\` finishes the upgrade, and \`ichor rollback ${shellWord(node.name)}\` drops the image.`;
  return [findingAboutNode(node, { ...byRule('image-not-booted'), message, hint })];
}

/**
 * Keeps a node cordoned when its reboot comes next, so that pods do not return only to be evicted again. The upgrade uncordons it.
 * Gates of the killed run may need those pods, so a plan with gates stays as it is.
 */
export function keepDrained(plan: Plan, hasGates: boolean): Plan {
  const cleanups = plan.steps.filter((step) => traitsOf(step).cleansUp).map(({ id }) => id);
  const next = upgrade
    .among(plan.steps)
    .find(({ args, waitsFor }) => args.isInstalled && waitsFor.every((id) => cleanups.includes(id)));
  if (next === undefined || hasGates) return plan;
  return { ...plan, steps: withoutSteps(plan.steps, ({ id }) => id !== `uncordon/${next.node}`) };
}
