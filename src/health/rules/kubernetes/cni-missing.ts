import { defineRule } from '../../rule.ts';
import { onNodes, CNI_AGENT } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const cniMissing = defineRule({
  id: 'cni-missing',
  component: 'cni',
  follows: ['images', 'api', 'manifests', 'endpoint'],
  reads: ['system-workloads'],
  needs: ['workloads'],
  title: 'No pod network is installed',
  why: 'A Node is not Ready until a CNI has written its configuration. With `cni: none`, Talos does not install a CNI.',
  objects: { kinds: ['DaemonSet'], of: 'cni' },
  remedy: [conditional('ichor apply'), ' installs the CNI set in `network.cni`. With `none`, install your own.'],
  texts: { containerd: ['cni plugin not initialized'] },
  find: onNodes(
    ({ facts, config, isControlPlane }, { workloads }) =>
      facts.kubernetesNode?.waitsForCni === true &&
      !workloads.some(({ name }) => CNI_AGENT.test(name)) && {
        evidence: [
          'the kubelet reports: cni plugin not initialized',
          // A worker's config does not name the CNI.
          `no CNI runs in kube-system${config === undefined || !isControlPlane ? '' : `; the config says cni: ${config.cni}`}`,
        ],
      },
  ),
});
