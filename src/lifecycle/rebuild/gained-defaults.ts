/** An upgrade leaves Talos' defaults for new clusters off, and a rebuild turns them on. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { NEW_DEFAULTS, unaskedDefaults } from '../../observe/machine-config/new-defaults.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { applyConfig } from '../bring-up/index.ts';
import { nodesText } from '../core/plan/pending-text.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { Step } from '../core/step/step.ts';
import { parseDocument } from '../../talos/settings/setting.ts';
import { LEGACY_KIND } from '../../talos/values/document.ts';

/** One finding for each default that a node lacks now, and gets from the steps that follow the wipes. */
export function gainedDefaultFindings(
  { observation, rendered }: PlanInput,
  build: readonly Step[],
): readonly Finding[] {
  const gains = applyConfig.among(build).flatMap(({ node, args: { form, without = [] } }) => {
    const seen = nodeIn(observation, node);
    const wanted = rendered.get(node);
    const lacks = (seen && valueOf(seen.facts.configKinds)?.lacks) ?? [];
    if (wanted === undefined || form !== undefined) return [];

    return unaskedDefaults(wanted).flatMap((name) =>
      lacks.includes(name) && !without.includes(name) ? { name, node } : [],
    );
  });
  return NEW_DEFAULTS.flatMap(({ name, document, off }) => {
    const nodes = gains.flatMap((one) => (one.name === name ? one.node : []));
    if (nodes.length === 0 || off === undefined) return [];

    const { kind } = parseDocument(document);
    const patch = kind === LEGACY_KIND ? off : `apiVersion: v1alpha1, kind: ${kind}, ${off}`;

    return {
      ...byRule('rebuild-new-default'),
      message: `the rebuild turns on ${name} for ${nodesText(nodes)}, as Talos does in new clusters`,
      hint: `To keep it off, add to \`patches\`: \`{ ${patch} }\``,
    };
  });
}
