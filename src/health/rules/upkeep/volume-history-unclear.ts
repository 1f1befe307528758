import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const volumeHistoryUnclear = defineRule({
  id: 'volume-history-unclear',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  needs: ['volumeBackups'],
  title: 'A PVC has two backup histories, and may have lost files',
  why: 'Ichor 0.8.0 began a new history after a lost disk, and also when an application cleaned its directory.',
  remedy:
    'Check the application’s data. If files are missing, restore the previous history. Otherwise delete it (docs/guide/volume-restore.md).',
  severity: 'warning',
  find: onCluster(({ volumeBackups }) => {
    const evidence = volumeBackups.claims.flatMap(({ claim, unclear }) =>
      unclear === undefined ? [] : `${claim} (now ${unclear[0]}, before that ${unclear[1]})`,
    );
    const summary = () =>
      `Ichor cannot tell whether these PVCs lost files between two histories: ${evidence.join('; ')}.`;

    return evidence.length > 0 && { evidence, summary };
  }),
});
