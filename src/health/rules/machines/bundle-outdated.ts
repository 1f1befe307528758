import { isOutdated } from '../../../observe/facts/bundle-state.ts';
import type { Evidence } from '../../evidence.ts';
import { PARTS, type Part, type Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const bundleOutdated: Rule = {
  id: 'bundle-outdated',
  part: 'bundle',
  reads: ['observation'],
  restates: ['talos-api'],
  fails: 'status',
  title: 'The secrets bundle is outdated',
  why: 'The nodes use other secrets. Usually they were rotated from another checkout, or the new bundle was not committed. The cluster itself may be healthy.',
  remedy: 'Pull the current bundle, or read it back with `ichor secrets import --from-node`.',
  find: (evidence, matches) =>
    inFindings('bundle-outdated')(evidence, matches).map((one) => ({ ...one, hides: hiddenParts(evidence) })),
};

function hiddenParts({ bundle }: Evidence): readonly Part[] {
  if (isOutdated(bundle, 'talos-ca')) return PARTS.filter((part) => part !== 'bundle' && part !== 'machine');
  return isOutdated(bundle, 'kubernetes-ca') ? ['api', 'endpoint', 'health'] : [];
}
