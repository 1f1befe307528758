import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const gitopsNotInSync: Rule = {
  id: 'gitops-not-in-sync',
  component: 'workloads',
  reads: ['observation'],
  title: 'GitOps is not in sync',
  why: 'Argo CD or Flux cannot fetch its source, or cannot apply it.',
  remedy: [
    inspect('kubectl get gitrepositories,kustomizations,helmreleases -A'),
    ' or ',
    inspect('kubectl get applications -A'),
    ' says why.',
  ],
  severity: 'warning',
  restates: ['gitops'],
  find: onCluster(({ conditions }) => ({
    evidence: conditions.flatMap(({ name, state, unmet = [] }) =>
      name === 'gitops' && state === 'waiting' ? unmet : [],
    ),
  })),
};
