import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { kubernetesVersions } from '../../facts.ts';
import { inspect } from '../../remedy.ts';
import { aheadOfFile } from '../../newer-versions.ts';

export const kubernetesVersionDiffers: Rule = {
  id: 'kubernetes-version-differs',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The Kubernetes version differs from the cluster file',
  why: 'The upgrade has not begun, or somebody has upgraded the cluster without the file.',
  remedy: [inspect('ichor plan'), ' shows the upgrade.'],
  severity: 'warning',
  normalDuring: ['run'],
  find: onCluster((evidence) => {
    const { behind, isMixed, newer } = kubernetesVersions(evidence);
    if (isMixed) return false;
    // No step is planned for an older minor, which Kubernetes cannot go back to.
    const isRefused = evidence.findings.some(({ rule }) => rule === 'kubernetes-upgrade');
    const isPlanned = evidence.kubernetesUpgrade !== undefined;
    if (newer !== undefined && (isPlanned || isRefused)) return aheadOfFile(evidence, 'Kubernetes', newer, behind);
    return isPlanned && { evidence: behind };
  }),
};
