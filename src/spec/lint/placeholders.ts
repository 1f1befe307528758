/** Reports placeholders from the `ichor init` template that have not been filled in. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { PLACEHOLDER_MAC, PLACEHOLDER_SERIAL } from '../template.ts';
import { findingAt, type LintedCluster, type LintRule } from './rule.ts';

export const placeholderRule: LintRule = {
  name: 'no sample value of the template is left',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

function checkNode(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const at = (what: string, path: readonly string[]): Finding =>
    findingAt(
      cluster,
      {
        ...byRule('placeholder-left'),
        message: `${what} of \`${node.name}\` is still the template's placeholder, so it matches no real machine`,
        hint: '`ichor discover` lists the MACs and disks of machines in maintenance mode.',
        node: node.name,
      },
      ['nodes', node.name, ...path],
    );
  return [
    ...(node.identity.macs.some((mac) => mac.startsWith(PLACEHOLDER_MAC)) ? [at('the MAC', ['mac'])] : []),
    ...((node.install.device ?? node.install.disk?.serial)?.includes(PLACEHOLDER_SERIAL) === true
      ? [at('the install disk', ['install', 'disk'])]
      : []),
  ];
}
