/** The bounded search of the subnet for machines on Talos' port. */
import ipaddr from 'ipaddr.js';
import pLimit from 'p-limit';
import { IchorError } from '../../base/errors.ts';
import { isInside } from '../../spec/ip.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import type { PortProbe } from './tcp-probe.ts';

/** The size of a /22. Larger networks are scanned in blocks, because a full scan takes minutes and overflows the kernel's neighbour table. */
const MAX_SCANNED_ADDRESSES = 1024;
/** A /24 takes one round. */
const SCAN_PARALLEL = 256;

/** Returns, in order, the subnet's host addresses that accept connections on the port. */
export async function scanSubnet(
  probe: PortProbe,
  subnet: string,
  port: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const limiter = pLimit(SCAN_PARALLEL);
  const hosts = hostsOf(subnet);
  const open = await Promise.all(hosts.map((host) => limiter(() => probe.look(host, port, signal))));
  signal.throwIfAborted();
  return hosts.filter((_, index) => open[index] === 'open');
}

export function isScannable(subnet: string | undefined): subnet is string {
  if (subnet === undefined || !ipaddr.IPv4.isValidCIDR(subnet)) return false;
  return 2 ** (32 - ipaddr.IPv4.parseCIDR(subnet)[1]) <= MAX_SCANNED_ADDRESSES;
}

/** The number of /22 blocks in a /16. */
const MAX_BLOCKS = 64;
/** Kept small, since every search for a missing machine scans these blocks again. */
const MAX_NEAR_BLOCKS = 4;

/** The ranges that a run searches: the whole subnet, or in a large subnet each /22 with a known address. */
export function nearRanges(cluster: Cluster): readonly string[] {
  const { subnet } = cluster.network;
  const known = knownAddresses(cluster).filter((ip) => isInside(ip, subnet ?? ''));
  const blocks = searchRanges(subnet, known);
  return isScannable(subnet)
    ? blocks
    : blocks.filter((block) => known.some((ip) => isInside(ip, block))).slice(0, MAX_NEAR_BLOCKS);
}

/** The addresses in the cluster file, node addresses first. DHCP leases tend to be near these. */
export function knownAddresses({ nodes, network, endpoint }: Cluster): readonly string[] {
  return [...nodes.map(wantedIp), network.vip, endpoint.host, network.gateway].filter((ip) => ip !== undefined);
}

/** Splits an IPv4 subnet into searchable blocks, at most a /16 in total. Blocks with a known address come first, then their neighbours. */
export function searchRanges(subnet: string | undefined, known: readonly string[]): readonly string[] {
  if (subnet === undefined || !ipaddr.IPv4.isValidCIDR(subnet)) return [];
  if (isScannable(subnet)) return [subnet];

  const first = ipv4ToNumber(ipaddr.IPv4.networkAddressFromCIDR(subnet));
  const count = 2 ** (32 - ipaddr.IPv4.parseCIDR(subnet)[1]) / MAX_SCANNED_ADDRESSES;
  const inside = known
    .filter((ip) => isInside(ip, subnet))
    .map((ip) => Math.floor((ipv4ToNumber(ipaddr.IPv4.parse(ip)) - first) / MAX_SCANNED_ADDRESSES));

  // Without a known address, any choice of blocks would be a guess.
  if (inside.length === 0 && count > MAX_BLOCKS) return [];

  const starts = inside.length > 0 ? [...new Set(inside)] : [0];
  const outwards = Array.from({ length: MAX_BLOCKS }, (_, distance) =>
    starts.flatMap((start) => [start + distance, start - distance]),
  );

  return [...new Set(outwards.flat())]
    .filter((block) => block >= 0 && block < count)
    .slice(0, MAX_BLOCKS)
    .map((block) => `${numberToIpv4(first + block * MAX_SCANNED_ADDRESSES)}/22`);
}

export function hostsOf(subnet: string): readonly string[] {
  if (!ipaddr.IPv4.isValidCIDR(subnet))
    throw new IchorError('invalid-input', `${subnet} is not an IPv4 network that can be searched`, {
      hint: 'Write it as 192.168.1.0/24, or specify the addresses with `--at NODE=IP`.',
    });

  if (!isScannable(subnet)) {
    throw new IchorError(
      'invalid-input',
      `${subnet} is too large to search (at most ${MAX_SCANNED_ADDRESSES} addresses, IPv4)`,
      { hint: 'Specify the addresses with `--at NODE=IP`.' },
    );
  }

  const [address, prefix] = ipaddr.IPv4.parseCIDR(subnet);
  const size = 2 ** (32 - prefix);
  const first = ipv4ToNumber(ipaddr.IPv4.networkAddressFromCIDR(`${address.toString()}/${prefix}`));
  if (size <= 2) return Array.from({ length: size }, (_, index) => numberToIpv4(first + index));

  return Array.from({ length: size - 2 }, (_, index) => numberToIpv4(first + 1 + index));
}

function ipv4ToNumber(address: ipaddr.IPv4): number {
  return address.octets.reduce((sum, octet) => sum * 256 + octet, 0);
}

function numberToIpv4(value: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(value / 2 ** shift) % 256).join('.');
}
