/** Reports a Cilium version in the file that crashes on a node's kernel. A plan judges the version that runs. */
import { ciliumFixFor } from '../../catalog/cilium-kernel.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { Cluster, NodeSpec } from '../model.ts';
import { findingAt, type LintRule } from './rule.ts';

export const ciliumKernelRule: LintRule = { name: "Cilium runs on the nodes' kernels", check };

function check(cluster: Cluster): readonly Finding[] {
  const { cni } = cluster.network;
  const version = cni.kind === 'none' && cni.install?.product === 'cilium' ? cni.install.version : undefined;
  const [node] = nodesThatCrash(cluster, version);
  return version === undefined || node === undefined ? [] : [ciliumKernelFinding(cluster, version, node)];
}

/** The nodes on whose Talos version in the file this Cilium crashes. A container has its host's kernel. */
export function nodesThatCrash({ nodes }: Cluster, cilium: string | undefined): readonly NodeSpec[] {
  return nodes.filter((node) => !isContainer(node) && ciliumFixFor(cilium, node.talos) !== undefined);
}

/** `owner` is whoever sets Cilium's version, if the cluster file does not. */
export function ciliumKernelFinding(cluster: Cluster, cilium: string, { talos }: NodeSpec, owner?: string): Finding {
  const fixed = ciliumFixFor(cilium, talos);
  const problem = {
    ...byRule('cilium-kernel'),
    addon: 'cni',
    message: `Cilium ${cilium} crashes at start on the kernel of Talos ${talos}, so such a node has no pod network`,
    hint:
      owner === undefined
        ? `Set \`network.cni.cilium.version\` to ${fixed} or later. Ichor updates Cilium before Talos.`
        : `First update Cilium to ${fixed} or later, through ${owner}.`,
  };

  return findingAt(cluster, problem, ['network', 'cni', 'cilium', 'version'], ['talos']);
}
