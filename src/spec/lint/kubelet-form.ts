/** Detects kubelet settings that are lost on Talos 1.14, either by using KubeletConfig or by deleting it (as `extraMounts` requires). */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { valueAt, type PatchDocument } from '../patch-facts.ts';
import type { LintRule, Problem } from './rule.ts';

const SECCOMP = 'defaultRuntimeSeccompProfileEnabled';
const MANIFESTS = ['machine', 'kubelet', 'disableManifestsDirectory'];

export const kubeletFormRule: LintRule = {
  name: 'using or deleting KubeletConfig loses no kubelet setting',
  check: (cluster) =>
    cluster.nodes.flatMap((node) => {
      if (!isAtLeastMinor(node.talos, '1.14')) return [];
      const { documents } = cluster.patchesOf(node);
      const last = documents.findLast(({ kind }) => kind === 'KubeletConfig');
      return last?.value['$patch'] === 'delete'
        ? checkDeletedKubeletConfig(node, documents, last)
        : checkStaticPodDirectory(node, documents);
    }),
};

function checkDeletedKubeletConfig(
  node: NodeSpec,
  documents: readonly PatchDocument[],
  deletion: PatchDocument,
): readonly Finding[] {
  const discarded = documents.find(({ kind, value }) => kind === 'KubeletConfig' && value['$patch'] !== 'delete');
  if (discarded !== undefined)
    return warning(node, discarded.place([]), {
      rule: 'kubelet-config-deleted',
      message: `this KubeletConfig has no effect on \`${node.name}\`: a later patch deletes the document`,
      hint: 'Write the kubelet settings under `machine.kubelet`.',
    });

  if (documents.some(({ value }) => valueAt(value, 'machine', 'kubelet', SECCOMP) !== undefined)) return [];

  return warning(node, deletion.place([]), {
    rule: 'seccomp-default-off',
    message: `without KubeletConfig, the config of \`${node.name}\` does not give pods the default seccomp profile`,
    hint: `Write \`${SECCOMP}: true\` under \`machine.kubelet\`, or \`false\` if you want it off. \`disableManifestsDirectory: true\` is lost in the same way.`,
  });
}

function checkStaticPodDirectory(node: NodeSpec, documents: readonly PatchDocument[]): readonly Finding[] {
  const patch = documents.findLast(({ value }) => valueAt(value, ...MANIFESTS) !== undefined);
  if (patch === undefined || valueAt(patch.value, ...MANIFESTS) !== false) return [];

  return warning(node, patch.place(MANIFESTS), {
    rule: 'manifests-folder-off',
    message: `with the documents of Talos 1.14, the kubelet of \`${node.name}\` runs no static pods from /etc/kubernetes/manifests`,
    hint: 'Write these pods under `machine.pods`, or as KubeStaticPodConfig.',
  });
}

function warning(node: NodeSpec, where: Finding['where'], problem: Omit<Problem, 'severity'>): readonly Finding[] {
  return [{ severity: 'warning', ...problem, node: node.name, where }];
}
