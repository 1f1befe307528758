import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { kubernetesVersions } from '../../facts.ts';
import { inspect } from '../../remedy.ts';
import { aheadOfFile } from '../../newer-versions.ts';

export const kubernetesVersionDiffers = defineRule({
  id: 'kubernetes-version-differs',
  component: 'upkeep',
  reads: ['observation'],
  uses: ['versionOwners'],
  title: 'The Kubernetes version differs from the cluster file',
  why: 'The upgrade has not begun, or somebody has upgraded the cluster without updating the file.',
  remedy: [inspect('ichor plan'), ' shows the upgrade.'],
  severity: 'warning',
  normalDuring: ['run'],
  find: onCluster((evidence) => {
    const { behind, isMixed, newer } = kubernetesVersions(evidence);
    if (isMixed) return false;
    if (newer !== undefined) return aheadOfFile(evidence, 'Kubernetes', newer, behind);
    return evidence.kubernetesUpgrade !== undefined && { evidence: behind };
  }),
});
