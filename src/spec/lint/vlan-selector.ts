/** Talos applies a device's settings to every link that its selector matches (`DeviceConfigController.selectDevices`). */
import { byRule } from '../../reference/rules/rules.ts';
import { describeSelector, type EffectiveLink } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { linkSourcePosition } from './node-network.ts';
import type { ConfigRule, ConfiguredCluster } from './rule.ts';

export const vlanSelectorRule: ConfigRule = {
  name: 'a selector does not match the VLANs of its own link',
  check: (cluster) =>
    cluster.nodes.flatMap((node) =>
      (cluster.configOf(node)?.links ?? []).flatMap((link) => checkLink(cluster, node, link)),
    ),
};

function checkLink(cluster: ConfiguredCluster, node: NodeSpec, link: EffectiveLink): readonly Finding[] {
  if (link.selectsOwnVlans !== true) return [];

  const where = linkSourcePosition(cluster, node, link);
  return [
    {
      ...byRule('selector-matches-vlan'),
      message: `\`hardwareAddr: ${describeSelector(link.selector)}\` of \`${node.name}\` also matches the link's VLANs, so its addresses and routes can end up on a VLAN`,
      hint: 'Add `physical: true` to the selector.',
      node: node.name,
      where,
    },
  ];
}
