/** An imported file keeps the network of its nodes in patches. There an edit of `address` or `gateway` alone would change nothing. */
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp } from '../ip.ts';
import type { NodeSpec } from '../model.ts';
import { linkPlace } from './node-network.ts';
import type { LintedCluster } from './rule.ts';

export function checkOverridden(
  cluster: LintedCluster,
  node: NodeSpec,
  { links }: EffectiveConfig,
): readonly Finding[] {
  const { address } = node;
  if (address.kind !== 'static') return [];
  const own = links.find(({ addresses }) => addresses.some((cidr) => isSame(ipOf(cidr), address.ip)));
  const link = own ?? links.find(({ addresses }) => addresses.length > 0);
  if (link === undefined) return [];
  const overridden = (key: string, wanted: string, given: readonly string[]): readonly Finding[] => {
    const where = linkPlace(cluster, node, link);
    const message = `\`${key}\` ${wanted} has no effect on \`${node.name}\`: a patch gives it ${given.join(', ')} instead`;
    const hint = 'Write the same value into the patch, or take the link out of the patches.';
    return [
      { severity: 'warning', rule: 'overridden-by-patch', message, hint, node: node.name, ...(where && { where }) },
    ];
  };
  if (own === undefined) return overridden('address', address.ip, link.addresses);
  const { gateway } = node;
  const gateways = links.flatMap(({ routes }) =>
    routes.flatMap((route) => (route.network === undefined ? (route.gateway ?? []) : [])),
  );
  if (gateway === undefined || gateways.length === 0 || gateways.some((one) => isSame(one, gateway))) return [];
  return overridden('gateway', gateway, gateways);
}

function isSame(one: string, other: string): boolean {
  return canonicalIp(one) === canonicalIp(other);
}
