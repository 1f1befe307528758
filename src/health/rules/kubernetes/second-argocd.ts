import type { SecondArgoCd } from '../../../kubernetes/addons/second-argocd.ts';
import { cure, type Remedy } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';

const NO_UNINSTALL = 'Do not uninstall either with Helm, which would delete the ConfigMaps and Secrets that both use.';
const REMEDY = `Keep the one that Git installs. If \`redis.server\` or \`repo.server\` in the ConfigMap argocd-cmd-params-cm points to the other one, correct it and restart the pods. Once the pods from Git are ready, delete only the Deployments and StatefulSets of the other. ${NO_UNINSTALL}`;

export const secondArgocd = defineRule({
  id: 'second-argocd',
  component: 'workloads',
  reads: ['observation'],
  needs: ['secondArgoCds'],
  title: 'A second Argo CD runs in the same namespace',
  why: 'Both sync the same Applications, and Git usually updates only one of them. This happens if Git installs the chart under another release name than the bootstrap did.',
  remedy: REMEDY,
  severity: 'warning',
  find: ({ secondArgoCds }) =>
    secondArgoCds.map((found): Detection => ({
      subject: found.namespace,
      evidence: found.controllers.map(({ object, owner }) => `${object} belongs to ${owner}`),
      summary: () => `A second Argo CD runs: ${found.controllers.map(({ object }) => object).join(' and ')}`,
      remedy: remedyFor(found),
    })),
});

function remedyFor({ namespace, leftover }: SecondArgoCd): Remedy {
  if (leftover === undefined) return REMEDY;

  const { workloads, release, selector, releaseInGit } = leftover;
  const remove = (...words: readonly string[]) => cure('kubectl -n', namespace, 'delete', ...words);

  return [
    'Remove the one that Git does not manage: ',
    remove(...workloads),
    ...(selector === undefined ? [] : [', then ', remove('service,ingress', '-l', selector)]),
    ...(release === undefined ? [] : [', then ', remove('secret', '-l', `owner=helm,name=${release}`)]),
    `. The ConfigMaps, CRDs and Applications stay. ${NO_UNINSTALL}`,
    releaseInGit === undefined
      ? ''
      : ` To make a rebuild install only one, set the release name to ${releaseInGit} in \`gitops.argocd.release\` or in the bootstrap chain, with the same name overrides as in Git.`,
  ];
}
