/** Finds the running nodes to which a plan sends certain settings. Pure. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { nameOfSpelling, overlapsSetting, type SettingMatcher } from '../../talos/settings/setting.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { sends } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

/** A difference of a whole document or map counts too, since the setting may be in it. */
export function nodesGetting(
  { spellings }: SettingMatcher,
  steps: readonly Step[],
  { cluster, observation }: PlanInput,
): readonly NodeSpec[] {
  const settings = spellings.map(nameOfSpelling);

  return cluster.nodes.filter(({ name }) => {
    const facts = nodeIn(observation, name)?.facts;

    return ((facts && valueOf(facts.config))?.differences ?? []).some(
      (difference) =>
        settings.some((setting) => overlapsSetting(difference, setting)) &&
        steps.some((step) => step.node === name && sends(step, difference)),
    );
  });
}
