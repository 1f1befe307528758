/** Checks that a bond can fail over. Talos gives the kernel `miimon` 0 unless the config sets it (adapters/network/bond_master_spec.go). */
import { byRule } from '../../reference/rules/rules.ts';
import { describeSelector, type EffectiveLink } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { linkSourcePosition } from './node-network.ts';
import { documentPosition, firstSourcePosition, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const bondRule: ConfigRule = {
  name: 'a bond monitors its ports',
  check: (cluster) =>
    cluster.nodes.flatMap((node) =>
      (cluster.configOf(node)?.links ?? []).flatMap((link) => checkLink(cluster, node, link)),
    ),
};

function checkLink(cluster: ConfiguredCluster, node: NodeSpec, link: EffectiveLink): readonly Finding[] {
  const { bond } = link;
  // A single port has nothing to fail over to, and `broadcast` sends on all ports anyway.
  if (bond === undefined || bond.isMonitored || !bond.mayHaveSeveralPorts || bond.mode === 'broadcast') return [];

  const name = describeSelector(link.selector);
  const entry = [
    'nodes',
    node.name,
    'links',
    node.links.findIndex((one) => one.name === name && one.bond !== undefined),
  ];
  const inDocument = documentPosition(cluster, node, { kind: 'BondConfig', name }, [[]]);
  const where =
    inDocument ?? firstSourcePosition(cluster, [...entry, 'bond'], entry) ?? linkSourcePosition(cluster, node, link);

  // Talos asks an 802.3ad bond for the delays too.
  const lines = bond.mode === '802.3ad' ? '`miimon: 100`, `updelay: 200` and `downdelay: 200`' : '`miimon: 100`';
  return [
    {
      ...byRule('bond-unmonitored'),
      message: `the bond ${name} of \`${node.name}\` has no \`miimon\`, so it keeps sending on a port that has lost its link`,
      hint: `Add ${lines} ${inDocument === undefined ? 'under its `bond`' : 'to its BondConfig'}.`,
      node: node.name,
      where,
    },
  ];
}
