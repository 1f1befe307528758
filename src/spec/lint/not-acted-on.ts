/** Reports features that Ichor installs only partly. */
import { plural } from '../../base/plural.ts';
import { addonInstallOptions } from '../../catalog/features/addon.ts';
import { findFeature } from '../../catalog/features/features.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { Cluster } from '../model.ts';
import { findingAt, type LintRule } from './rule.ts';

export const notActedOnRule: LintRule = { name: 'keys that have no effect yet', check: checkFeatures };

/** Reports features that need more than the image and machine config provide. */
function checkFeatures(cluster: Cluster): readonly Finding[] {
  const names = cluster.features.flatMap(({ name, options }) => {
    if (addonInstallOptions(options) !== undefined) return [];
    const lookup = findFeature(name);
    if (lookup.kind === 'unknown') return [];
    const { inCluster, notDone = [] } = lookup.definition;
    return inCluster === undefined && notDone.length === 0 ? [] : [name];
  });
  if (names.length === 0) return [];

  const message = `\`features\` is applied only to the image and machine config: ${names.join(', ')} ${plural(names.length, 'needs', 'need')} other components that are not installed (see \`ichor explain ${names[0]}\`)`;
  return [findingAt(cluster, { ...byRule('not-acted-on'), message }, ['features'])];
}
