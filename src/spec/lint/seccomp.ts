/** Talos 1.14 switches the default seccomp profile on in KubeletConfig. Who deletes that document, most often for `extraMounts`, loses it. */
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { valueAt } from '../patch-facts.ts';
import type { LintRule, LintedCluster } from './rule.ts';

const SETTING = 'defaultRuntimeSeccompProfileEnabled';

export const seccompRule: LintRule = {
  name: 'the default seccomp profile is not lost with KubeletConfig',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

function checkNode(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const { documents } = cluster.patchesOf(node);
  const last = documents.findLast(({ kind }) => kind === 'KubeletConfig');
  if (last?.value['$patch'] !== 'delete') return [];
  if (documents.some(({ value }) => valueAt(value, 'machine', 'kubelet', SETTING) !== undefined)) return [];
  const where = last.place([]);
  return [
    {
      severity: 'warning',
      rule: 'seccomp-default-off',
      message: `without KubeletConfig, pods on \`${node.name}\` run without the default seccomp profile`,
      hint: `Write \`${SETTING}: true\` under \`machine.kubelet\`, or \`false\` if you want it off.`,
      node: node.name,
      ...(where && { where }),
    },
  ];
}
