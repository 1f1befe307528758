/** Finds the add-ons of which a rebuild installs an older version than the one that runs, as after an upgrade through Git. */
import type { Recipe } from '../../addons/recipe.ts';
import { wantedVersion } from '../../addons/release-changes.ts';
import { isDowngrade, versionChange } from '../../addons/upgrade-path.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { addonState } from './addon-state.ts';
import { completeFromGit, type ChainDeps } from './chain-sources.ts';

export async function olderVersionFindings(
  deps: ChainDeps,
  chain: readonly Recipe[],
  old: Observation,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const written of chain.filter((one) => !replacesProduct(one, old))) {
    // The check of the chain reports an item that cannot be read.
    const recipe = await completeFromGit(deps, written, signal).catch(() => undefined);
    const { installed, foreign } = addonState(written.name, old);
    const running = foreign ?? installed;
    const version = recipe && wantedVersion(recipe, undefined);
    if (recipe === undefined || version === undefined || running?.version === undefined) continue;

    const { name, release } = running;
    // Flux appends the digest of an OCI chart to its version.
    const runs = running.version.replace(/\+.*/, '');
    const change = versionChange({ ...recipe, version }, { name, version: runs, release });
    if (change === undefined || !isDowngrade(change)) continue;

    findings.push({
      ...byRule('rebuild-older-version'),
      addon: name,
      message: `the new cluster gets ${recipe.title} ${version}, but ${runs} runs now`,
      hint: `To start with the running version, set ${runs} in ${recipe === written ? (recipe.item?.helmfile ?? 'the cluster file') : 'Git, or update the checkout'}.`,
    });
  }

  return findings;
}

/** The versions of two products cannot be compared. */
function replacesProduct({ name, product }: Recipe, { platform }: Observation): boolean {
  const { networkAgents = [], gitOpsTools = [] } = (platform && valueOf(platform)) ?? {};
  const running = [...(name === 'cni' ? networkAgents : []), ...(name === 'gitops' ? gitOpsTools : [])];
  return running.length > 0 && running.every((one) => one.product !== product);
}
