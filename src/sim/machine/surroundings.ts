/**
 * The VLANs, subnets, gateways and resolvers that exist around a machine. They are derived from the machine's first config, so that any
 * cluster file works. A later config that does not match them cuts the machine off.
 */
import type { NetworkDefinition } from '../definition.ts';
import { isInside, networkOf as subnetOf, parseCidr, parseIp } from '../../spec/ip.ts';
import type { EffectiveNetwork } from './network.ts';

export interface PhysicalNetwork {
  /** VLAN id 0 means untagged. */
  readonly vlans: readonly number[];
  readonly subnets: readonly Subnet[];
  /** If empty, the gateways are unknown and any gateway works. */
  readonly gateways: readonly string[];
  readonly resolvers: readonly string[];
}

interface Subnet {
  readonly cidr: string;
  readonly vlan: number;
  /** The physical links connected to the subnet. Absent means all. */
  readonly ports?: readonly string[];
}

/** How a link attaches to the network: its physical ports and its VLAN tag. */
export interface Attachment {
  readonly vlan: number;
  readonly ports: readonly string[];
}

/** Builds surroundings that match `network`, plus any other declared networks. */
export function physicalNetworkFor(
  network: EffectiveNetwork,
  others: readonly NetworkDefinition[] = [],
): PhysicalNetwork {
  const own = network.addresses.flatMap(({ ip, prefix, link }): readonly Subnet[] => {
    const place = network.links.find(({ name }) => name === link);
    const cidr = parseCidr(`${ip}/${prefix}`);
    return place === undefined || cidr === undefined ? [] : [{ ...attachmentOf(place), cidr: subnetOf(cidr) }];
  });
  return {
    vlans: [0, ...network.links.map(({ vlan }) => vlan), ...others.map(({ vlan = 0 }) => vlan)],
    subnets: [...own, ...others.map(({ vlan = 0, subnet }) => ({ vlan, cidr: subnet }))],
    gateways: [...network.gateways.map(({ gateway }) => gateway), ...others.flatMap(({ gateway }) => gateway ?? [])],
    resolvers: network.nameservers,
  };
}

function attachmentOf({ vlan, ports }: Attachment): Attachment {
  return { vlan, ports };
}

/** Whether the physical network delivers packets for this address to the link that it is assigned to. */
export function isAddressReachable({ subnets }: PhysicalNetwork, ip: string, { vlan, ports }: Attachment): boolean {
  return subnets.some(
    (subnet) =>
      subnet.vlan === vlan &&
      isInside(ip, subnet.cidr) &&
      (subnet.ports === undefined || subnet.ports.some((port) => ports.includes(port))),
  );
}

/** Public resolvers always answer. A private one answers only if the first config named it. */
export function isResolver({ resolvers }: PhysicalNetwork, address: string): boolean {
  return resolvers.includes(address) || parseIp(address)?.range() === 'unicast';
}
