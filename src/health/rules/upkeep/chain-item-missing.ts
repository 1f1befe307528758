import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const chainItemMissing: Rule = {
  id: 'chain-item-missing',
  component: 'upkeep',
  reads: ['objects'],
  title: 'The bootstrap chain lists a release that is not in Git',
  why: 'Nothing is failing now, but a rebuild would stop at this item.',
  remedy:
    'If you removed the release on purpose, remove it from the bootstrap chain too. Otherwise, restore the release or correct its name.',
  settings: [],
  severity: 'warning',
  find: onCluster(({ missingChainItems = [] }) => ({
    evidence: missingChainItems.map(
      ({ name, listedIn, lacking }) =>
        `${listedIn} lists ${name}, but ${lacking} has no such HelmRelease or Application`,
    ),
  })),
};
