/** Checks the addresses that a user chooses for new nodes, and numbers the nodes from a first address. */
import { isIPv4 } from 'node:net';
import { addressAt, isInside, parseCidr } from '../../spec/ip.ts';
import type { ClusterProposal, NodeProposal } from './proposal.ts';

export type IsInUse = (ip: string) => Promise<boolean>;

export interface AddressSpace {
  readonly subnet: string;
  /** Known addresses, each with its owner: `the gateway`, `cp-1`. */
  readonly owners: readonly (readonly [ip: string | undefined, owner: string])[];
  readonly isInUse: IsInUse;
}

interface KnownNetwork {
  readonly gateway?: string;
  readonly vip?: string;
  readonly nameservers: readonly string[];
}

export function networkOwners({ gateway, vip, nameservers }: KnownNetwork): AddressSpace['owners'] {
  return [[gateway, 'the gateway'], [vip, 'the VIP'], ...nameservers.map((ip) => [ip, 'a name server'] as const)];
}

export function addressSpace(proposal: ClusterProposal, isInUse: IsInUse): AddressSpace {
  const ofNodes = proposal.nodes.map(
    ({ address, name, machine }) =>
      [address, address === machine.address ? `the machine that becomes ${name}` : name] as const,
  );
  return { subnet: proposal.subnet, owners: [...networkOwners(proposal), ...ofNodes], isInUse };
}

export function ipProblem(text: string): string | undefined {
  return isIPv4(text) ? undefined : `${text} is not an IPv4 address, such as 192.168.1.10.`;
}

/** Why no host of the subnet can have this address. */
export function subnetProblem(ip: string, subnet: string): string | undefined {
  const cidr = parseCidr(subnet);
  if (!isIPv4(ip) || cidr === undefined) return ipProblem(ip);
  if (!isInside(ip, subnet)) return `${ip} is outside the subnet ${subnet}.`;
  const isReserved = cidr.prefix < 31 && (ip === addressAt(cidr, 0) || !isInside(addressAfter(ip, 1), subnet));
  return isReserved ? `${ip} is the network or broadcast address of ${subnet}.` : undefined;
}

/** Why a node or the VIP cannot get this address. */
export async function addressProblem(
  ip: string,
  { subnet, owners, isInUse }: AddressSpace,
): Promise<string | undefined> {
  const problem = subnetProblem(ip, subnet);
  if (problem !== undefined) return problem;
  const [, owner] = owners.find(([known]) => known === ip) ?? [];
  if (owner !== undefined) return `${ip} is the address of ${owner}.`;
  return (await isInUse(ip)) ? `${ip} is already in use.` : undefined;
}

/** Why the gateway may be mistyped. That is no proof, since a router may drop every probe. */
export async function gatewayDoubt({ gateway, nodes }: ClusterProposal, isInUse: IsInUse): Promise<string | undefined> {
  const current = new Set(nodes.flatMap(({ machine }) => machine.gateway ?? []));
  if (gateway === undefined || current.has(gateway) || (await isInUse(gateway))) return undefined;
  return `the machines use ${[...current].join(' and ') || 'no gateway'}, and the gateway ${gateway} is unreachable`;
}

/** Addresses this close to each other count as one range. */
const NEARBY = 10;

/**
 * The next free address after nodes that are numbered consecutively. Undefined if they are not, or if the lease is near them: their
 * addresses are then probably leases too, and the next one belongs to the DHCP pool.
 */
export async function nextNodeAddress(
  ofNodes: readonly string[],
  lease: string,
  space: AddressSpace,
): Promise<string | undefined> {
  const taken = ofNodes.filter((ip) => isIPv4(ip) && isInside(ip, space.subnet));
  const last = taken.findLast((ip) => taken.some((other) => addressAfter(other, 1) === ip));
  const following = (ip: string): readonly string[] =>
    Array.from({ length: NEARBY }, (_, index) => addressAfter(ip, index + 1));
  if (last === undefined || following(last).includes(lease) || following(lease).includes(last)) return undefined;

  for (const ip of following(last)) if ((await addressProblem(ip, space)) === undefined) return ip;
  return undefined;
}

/** The nodes that a first address numbers. A container cannot change its address, and one that the user has set stays. */
export function nodesToNumber({ nodes, subnet }: ClusterProposal): readonly NodeProposal[] {
  return nodes.filter(
    ({ address, machine }) =>
      machine.platform !== 'container' && address === machine.address && isInside(address, subnet),
  );
}

export function numberedFrom(first: string, proposal: ClusterProposal): ClusterProposal {
  const addresses = new Map(nodesToNumber(proposal).map((node, index) => [node, addressAfter(first, index)]));
  return {
    ...proposal,
    nodes: proposal.nodes.map((node) => ({ ...node, address: addresses.get(node) ?? node.address })),
  };
}

/** Why the nodes cannot get consecutive addresses from `first` on. */
export async function numberingProblem(
  first: string,
  proposal: ClusterProposal,
  isInUse: IsInUse,
): Promise<string | undefined> {
  if (!isIPv4(first)) return ipProblem(first);

  const space = addressSpace(proposal, isInUse);
  const problems = nodesToNumber(proposal).map(async ({ address }, index) => {
    const ip = addressAfter(first, index);
    return ip === address ? undefined : addressProblem(ip, space);
  });

  return (await Promise.all(problems)).find(Boolean);
}

function addressAfter(ip: string, count: number): string {
  const bytes = Buffer.from(ip.split('.').map(Number));
  bytes.writeUInt32BE((bytes.readUInt32BE() + count) % 2 ** 32);
  return bytes.join('.');
}
