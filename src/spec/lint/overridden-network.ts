/**
 * Detects network keys that a patch overrides. Imported files keep node networks in patches, so editing only `address` or `gateway` would
 * change nothing.
 */
import { plural } from '../../base/plural.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf, type EffectiveLink } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp } from '../ip.ts';
import type { NodeSpec } from '../model.ts';
import { PRIMARY_ALIAS } from '../network/wanted-links.ts';
import { linkSourcePosition } from './node-network.ts';
import { keyAt } from './overridden-keys.ts';
import { firstSourcePosition, type LintedCluster } from './rule.ts';

export function checkOverridden(
  cluster: LintedCluster,
  node: NodeSpec,
  { links }: EffectiveConfig,
): readonly Finding[] {
  return [
    ...checkAddressOverride(cluster, node, links),
    ...checkDeletedPrimaryLink(cluster, node, links),
    ...checkMtuOverride(cluster, node, links),
  ];
}

export const PRIMARY_LINK_DELETED_HINT = `A patch deletes the link \`${PRIMARY_ALIAS}\`. Move this setting into the node's network patch, or remove both patches.`;

/** Reports VIP and DHCP documents that refer to the primary link's alias after a patch has deleted that alias. */
function checkDeletedPrimaryLink(
  cluster: LintedCluster,
  node: NodeSpec,
  links: readonly EffectiveLink[],
): readonly Finding[] {
  const link = links.find(({ selector }) => selector.kind === 'name' && selector.name === PRIMARY_ALIAS);
  const keys = [
    ...(link?.dhcp === true && node.address.kind === 'dhcp' ? ['`address: dhcp`'] : []),
    ...(link?.vips ?? []).map((ip) => `\`vip\` ${ip}`),
  ];
  if (link === undefined || keys.length === 0) return [];

  const message = `${keys.join(' and ')} ${plural(keys.length, 'has', 'have')} no effect on \`${node.name}\`: its link does not exist`;
  return [{ ...overrideFindingFields(cluster, node, link), message, hint: PRIMARY_LINK_DELETED_HINT }];
}

function checkMtuOverride(cluster: LintedCluster, node: NodeSpec, links: readonly EffectiveLink[]): readonly Finding[] {
  return node.links.flatMap(({ mac, mtu }, index) => {
    const link = links.find(({ selector }) => selector.kind === 'mac' && selector.mac === mac?.toLowerCase());
    if (mtu === undefined || link === undefined || link.mtu === mtu) return [];
    const key = keyAt('mtu', firstSourcePosition(cluster, ['nodes', node.name, 'links', index, 'mtu']));
    const message = `${key} has no effect on \`${node.name}\`: a patch gives its link ${link.mtu ?? 'the default'} instead`;
    return [{ ...overrideFindingFields(cluster, node, link), message }];
  });
}

function overrideFindingFields(cluster: LintedCluster, node: NodeSpec, link: EffectiveLink): Omit<Finding, 'message'> {
  const where = linkSourcePosition(cluster, node, link);
  const hint = 'Write the same value into the patch, or remove the link from the patches.';
  return { severity: 'warning', rule: 'overridden-by-patch', hint, node: node.name, where };
}

function checkAddressOverride(
  cluster: LintedCluster,
  node: NodeSpec,
  links: readonly EffectiveLink[],
): readonly Finding[] {
  const { address } = node;
  if (address.kind !== 'static') return [];

  const own = links.find(({ addresses }) => addresses.some((cidr) => isSame(ipOf(cidr), address.ip)));
  const link = own ?? links.find(({ addresses }) => addresses.length > 0);
  if (link === undefined) return [];

  const overridden = (key: string, given: readonly string[]): readonly Finding[] => {
    const title = keyAt(key, firstSourcePosition(cluster, ['nodes', node.name, key], ['network', key]));
    const message = `${title} has no effect on \`${node.name}\`: a patch gives it ${given.join(', ')} instead`;
    return [{ ...overrideFindingFields(cluster, node, link), message }];
  };
  if (own === undefined) return overridden('address', link.addresses);

  const { gateway } = node;
  const gateways = links.flatMap(({ routes }) =>
    routes.flatMap((route) => (route.network === undefined ? (route.gateway ?? []) : [])),
  );
  if (gateway === undefined || gateways.length === 0 || gateways.some((one) => isSame(one, gateway))) return [];
  if (node.links.some(({ routes }) => routes.length > 0)) {
    const message = `\`gateway\` ${gateway} has no effect on \`${node.name}\`: its default route leads to ${gateways.join(', ')} instead`;
    const hint =
      'A default route under `links` replaces `gateway`. To use both gateways, list both routes under `links`.';
    return [{ ...overrideFindingFields(cluster, node, link), message, hint }];
  }

  return overridden('gateway', gateways);
}

function isSame(one: string, other: string): boolean {
  return canonicalIp(one) === canonicalIp(other);
}
