import { defineRule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const kubeletsDiffer = defineRule({
  id: 'kubelets-differ',
  component: 'node',
  severity: 'warning',
  reads: ['system-workloads'],
  needs: ['nodeObjects'],
  normalDuring: ['run'],
  title: 'The kubelets run different versions',
  why: 'An upgrade of Kubernetes is under way, or was interrupted.',
  remedy: ['Run ', cure('ichor apply'), ' to resume the upgrade.'],
  texts: { talosctl: ['config version mismatch'] },
  find: onCluster(({ nodeObjects: nodes, kubernetesUpgrade }) => {
    const versions = [...new Set(nodes.map(({ kubeletVersion }) => kubeletVersion))].filter(Boolean);

    return (
      kubernetesUpgrade === undefined &&
      versions.length > 1 && {
        evidence: versions.map(
          (version) =>
            `${version}: ${namesOf(nodes.filter(({ kubeletVersion }) => kubeletVersion === version)).join(', ')}`,
        ),
      }
    );
  }),
});
