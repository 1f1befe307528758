import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { kubernetesVersions } from '../../facts.ts';
import { inspect } from '../../remedy.ts';

export const kubernetesVersionDiffers: Rule = {
  id: 'kubernetes-version-differs',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The Kubernetes version differs from the cluster file',
  why: 'The cluster file was changed, but the upgrade has not begun.',
  remedy: [inspect('ichor plan'), ' shows the upgrade.'],
  severity: 'warning',
  normalDuring: ['run'],
  find: onCluster((evidence) => {
    if (evidence.kubernetesUpgrade === undefined) return false;
    const { behind, isMixed } = kubernetesVersions(evidence);
    return !isMixed && { evidence: behind };
  }),
};
