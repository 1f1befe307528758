/** The findings that a plan reports about the bootstrap chain. */
import type { Recipe } from '../../addons/recipe.ts';
import { recipeText } from '../../addons/recipes.ts';
import { byRule, predictsFailure, RULES } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import { premiseOf } from '../core/plan/premises.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';
import { addonState, keyPathOf } from './addon-state.ts';
import { unreadableChainFindings } from '../../spec/lint/bootstrap.ts';
import { traitsOf } from '../core/step/step-kind.ts';

/** Call it once the add-ons are planned. */
export function chainFindings({ input, steps }: Draft, recipes: readonly Recipe[]): readonly Finding[] {
  // A plan that starts a cluster gets this warning from the file's findings.
  if (input.cluster.bootstrap?.unreadable && input.observation.kubernetes.kind === 'read')
    return unreadableChainFindings(input.cluster);

  const predicted = (input.chainFindings ?? []).flatMap((finding) => {
    const own = steps.filter(({ id }) => id === `install-addon/${finding.addon}`);
    // An item that waits for the user's CNI has no step yet, but a new cluster still depends on it.
    const affected = own.length > 0 ? own : steps.filter((step) => traitsOf(step).startsEtcd === 'empty');
    if (affected.length === 0) return [];

    const recipe = recipes.find(({ name }) => name === finding.addon);
    const path = recipe === undefined ? ['bootstrap'] : keyPathOf(recipe);
    const isCertain = premiseOf(finding, affected, input.observation) === 'seen';
    return { ...findingAt(input.cluster, finding, path), ...(isCertain && { stops: affected.map(({ id }) => id) }) };
  });

  return [...predicted, ...leftToGitFindings(input, recipes)];
}

/**
 * For a file without `bootstrap`, whose own rules judge the values, CRDs and DNS of its add-ons. Where one of those predicts a failure,
 * rendering must neither repeat it nor overrule its entry in `accept`.
 */
export function withoutRepeatedFailures(findings: readonly Finding[]): readonly Finding[] {
  const isRendered = ({ rule }: Finding): boolean => rule.startsWith('bootstrap-');
  const ofFile = findings.filter(
    (one) => !isRendered(one) && one.rule !== 'rebuild-source-fails' && predictsFailure(RULES.get(one.rule)),
  );
  const isRepeated = ({ addon, rule }: Finding): boolean =>
    ofFile.some((one) => one.addon === addon && (one.certain !== undefined || rule === 'bootstrap-without-dns'));

  return findings.filter((one) => !isRendered(one) || !isRepeated(one));
}

/** An edit of the file is never ignored in silence. */
function leftToGitFindings(
  { cluster, observation, digest }: PlanInput,
  recipes: readonly Recipe[],
): readonly Finding[] {
  const waiting = recipes.filter((recipe) => {
    const { isLeftToGit, installed } = addonState(recipe.name, observation);
    return isLeftToGit === true && installed?.digest !== digest(recipeText(recipe));
  });
  if (waiting.length === 0) return [];

  const problem = {
    ...byRule('bootstrap-left-to-git'),
    message: `the cluster syncs from Git, so these items of \`bootstrap\` take effect at the next rebuild: ${waiting.map(({ title }) => title).join(', ')}`,
    hint: 'Change the running cluster in Git. `ichor rebuild --dry-run` checks the chain.',
  };

  return [findingAt(cluster, problem, ['bootstrap'])];
}
