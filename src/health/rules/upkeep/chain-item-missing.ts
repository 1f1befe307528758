import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const chainItemMissing: Rule = {
  id: 'chain-item-missing',
  component: 'upkeep',
  reads: ['objects'],
  title: 'The bootstrap chain lists a release that is not in Git',
  why: 'The running cluster does not need it, but a rebuild stops at it.',
  remedy: 'Remove the item from the file that lists it, or correct its name there.',
  settings: [],
  severity: 'warning',
  find: onCluster(({ missingChainItems = [] }) => ({
    evidence: missingChainItems.map(
      ({ name, listedIn, lacking }) =>
        `${listedIn} lists ${name}, but ${lacking} has no such HelmRelease or Application`,
    ),
  })),
};
