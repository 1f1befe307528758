import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const volumeNotCovered = defineRule({
  id: 'volume-not-covered',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  needs: ['volumeBackups'],
  settings: [],
  title: 'A local-path PVC is not covered by volume-backup',
  why: "The job saves only the directories with local-path's default names, on the nodes that have both features.",
  remedy: [
    "Give its node the feature, and leave local-path's `pathPattern` unset. If it needs no backup, list it under `exclude`. Then run ",
    conditional('ichor apply'),
    '.',
  ],
  severity: 'warning',
  find: onCluster(({ volumeBackups, nodes }) => {
    const evidence = volumeBackups.claims
      .filter(({ coverage, node }) => coverage === 'elsewhere' && nodes.some(({ name }) => name === node))
      .map(({ claim, node }) => `${claim} on ${node} is not backed up.`);

    return evidence.length > 0 && { evidence, summary: () => evidence.join(' ') };
  }),
});
