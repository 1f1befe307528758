import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const chainItemMissing: Rule = {
  id: 'chain-item-missing',
  component: 'upkeep',
  reads: ['objects'],
  title: 'The bootstrap chain lists a release that is not in Git',
  why: 'Nothing fails now, but a rebuild stops at this item.',
  remedy:
    'If you removed the release on purpose, remove the item from the file that lists it. Otherwise restore the release, or correct the name.',
  settings: [],
  severity: 'warning',
  find: onCluster(({ missingChainItems = [] }) => ({
    evidence: missingChainItems.map(
      ({ name, listedIn, lacking }) =>
        `${listedIn} lists ${name}, but ${lacking} has no such HelmRelease or Application`,
    ),
  })),
};
