import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { kubernetesVersions } from '../../facts.ts';
import { cure } from '../../remedy.ts';

export const kubernetesUpgradeUnfinished: Rule = {
  id: 'kubernetes-upgrade-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The Kubernetes upgrade is incomplete',
  why: 'The components run different versions.',
  remedy: ['Run ', cure('ichor apply'), '.'],
  fails: 'status',
  normalDuring: ['run'],
  find: onCluster((evidence) => {
    if (evidence.kubernetesUpgrade === undefined) return false;
    const { behind, isMixed } = kubernetesVersions(evidence);
    return isMixed && { severity: evidence.kubernetesUpgrade === 'window' ? 'warning' : 'error', evidence: behind };
  }),
};
