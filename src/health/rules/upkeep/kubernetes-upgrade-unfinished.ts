import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { kubernetesVersions } from '../../facts.ts';
import { cure, thenApply } from '../../remedy.ts';
import { activityText } from '../../../kubernetes/version-owners.ts';
import { THE_FILE } from '../../file-terms.ts';

export const kubernetesUpgradeUnfinished = defineRule({
  id: 'kubernetes-upgrade-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  uses: ['versionOwners'],
  title: 'The Kubernetes upgrade is incomplete',
  why: 'The components run different versions.',
  remedy: ['Run ', cure('ichor apply'), '.'],
  fails: 'status',
  normalDuring: ['run'],
  find: onCluster((evidence) => {
    if (evidence.kubernetesUpgrade === undefined) return false;

    const { behind, isMixed, newer } = kubernetesVersions(evidence);
    if (!isMixed) return false;

    const owner = evidence.versionOwners.find((one) => one.product === 'Kubernetes' && one.activity !== undefined);
    if (owner !== undefined)
      return { severity: 'warning', evidence: behind, remedy: `Wait for ${activityText(owner)}.` };

    return {
      severity: evidence.kubernetesUpgrade === 'window' ? 'warning' : 'error',
      evidence: behind,
      ...(newer !== undefined && {
        remedy: [
          `Set \`kubernetes: ${newer}\` in ${THE_FILE}, unless you want a downgrade`,
          thenApply('. Then run '),
          '.',
        ],
      }),
    };
  }),
});
