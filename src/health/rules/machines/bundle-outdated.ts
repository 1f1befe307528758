import { isOutdated } from '../../../observe/facts/bundle-state.ts';
import { COMPONENTS, type Component, type Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { conditional } from '../../remedy.ts';
import type { RuleEvidence } from '../../needs.ts';

export const bundleOutdated: Rule = {
  id: 'bundle-outdated',
  component: 'bundle',
  reads: ['observation'],
  fails: 'status',
  title: 'The secrets bundle is outdated',
  why: 'The nodes use other secrets. Usually they were rotated from another checkout, or the new bundle was not committed. The cluster itself may be healthy.',
  remedy: ['Pull the current bundle, or read it back with ', conditional('ichor secrets import --from-node'), '.'],
  find: (evidence, matches) =>
    inFindings('bundle-outdated')(evidence, matches).map((one) => ({ ...one, hides: hiddenComponents(evidence) })),
};

function hiddenComponents({ bundle }: RuleEvidence): readonly Component[] {
  if (isOutdated(bundle, 'talos-ca'))
    return COMPONENTS.filter((component) => component !== 'bundle' && component !== 'machine');
  return isOutdated(bundle, 'kubernetes-ca') ? ['api', 'endpoint', 'health'] : [];
}
