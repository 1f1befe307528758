/** Stops a move if etcd or the kubelet would have no address afterwards. No trial shows that, since a handover sets its own subnets. */
import { handoverOf } from '../../observe/facts/node-moves.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import { parseConfig } from '../../observe/machine-config/canonical.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { passesSubnetFilter } from '../../spec/ip.ts';
import { wantedIp, type NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { textsAt } from '../../talos/effective/accessors.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

export function outdatedSubnetFindings(node: NodeSpec, observed: NodeObservation, config: string): readonly Finding[] {
  const to = wantedIp(node);
  if (observed.reached.kind !== 'secure' || to === undefined) return [];

  const from = handoverOf(observed)?.from ?? observed.reached.address;
  if (from === to) return [];

  const effective = effectiveConfig(configValues(config) ?? []);
  const future = [
    to,
    ...effective.links.flatMap(({ addresses }) => addresses.map((cidr) => cidr.replace(/\/\d+$/, ''))),
  ];
  const ofEtcd = {
    advertisedSubnets: effective.etcdSubnets,
    listenSubnets: textsAt(parseConfig(config).get('v1alpha1'), 'cluster', 'etcd', 'listenSubnets'),
  };
  const filters = { validSubnets: effective.nodeSubnets, ...(node.role === 'controlplane' && ofEtcd) };

  return Object.entries(filters)
    .filter(([, subnets]) => passesSubnetFilter(from, subnets) && !future.some((ip) => passesSubnetFilter(ip, subnets)))
    .map(([key, subnets]) =>
      findingAboutNode(node, {
        ...byRule('move-blocked'),
        message: `\`${key}\` of ${node.name} is ${subnets.join(', ')}, which excludes its new address ${to}`,
        hint: 'Put the new subnet into that patch.',
      }),
    );
}
