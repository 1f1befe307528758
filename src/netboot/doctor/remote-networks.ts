/** Finds nodes outside the boot server's network, whose broadcasts reach the server only through a relay. Pure. */
import { plural } from '../../base/plural.ts';
import { isInside, networkOf, parseCidr } from '../../spec/ip.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';

export interface RemoteNetwork {
  /** A CIDR such as `192.168.40.0/24`, or a bare address if the cluster file gives no prefix length. */
  readonly network: string;
  readonly nodes: readonly string[];
}

interface Link {
  readonly address: string;
  /** `10.0.4.2/24` */
  readonly cidr: string;
}

/** A node counts as local unless the cluster file says otherwise. Note that a machine may boot in one network and run in another. */
export function remoteNetworks({ nodes, network }: Cluster, own: Link): readonly RemoteNetwork[] {
  const found = new Map<string, string[]>();
  for (const node of nodes) {
    const where = ipv4NetworkOf(node, network.subnet);
    if (where === undefined || isInside(own.address, where) || isInside(where.split('/')[0] ?? '', own.cidr)) continue;
    found.set(where, [...(found.get(where) ?? []), node.name]);
  }

  return [...found].map(([where, names]) => ({ network: where, nodes: names }));
}

function ipv4NetworkOf(node: NodeSpec, subnet: string | undefined): string | undefined {
  const { address } = node;
  const ip = wantedIp(node);
  const cidr = address.kind === 'static' ? parseCidr(`${address.ip}/${address.prefix}`) : undefined;
  const isInSubnet = ip === undefined || isInside(ip, subnet ?? '');
  const where = cidr === undefined ? (isInSubnet ? subnet : ip) : networkOf(cidr);
  return where?.includes(':') === true ? undefined : where;
}

/** `cp-1, cp-2 are in 192.168.40.0/24` */
export function describeRemote({ network, nodes }: RemoteNetwork): string {
  const names =
    nodes.length <= 8 ? nodes.join(', ') : `${nodes.slice(0, 6).join(', ')} and ${nodes.length - 6} more nodes`;
  return `${names} ${plural(nodes.length, 'is', 'are')} ${network.includes('/') ? 'in' : 'at'} ${network}`;
}
