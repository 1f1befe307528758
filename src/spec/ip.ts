/** Addresses and networks: parsing, containment and overlap, for IPv4 and IPv6 alike. */
import ipaddr from 'ipaddr.js';

type Ip = ipaddr.IPv4 | ipaddr.IPv6;

export interface Cidr {
  readonly ip: Ip;
  readonly prefix: number;
}

const OCTETS = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/;

/** Parses dotted-decimal IPv4, or IPv6. Rejects the short and octal forms of `inet_aton`. */
export function parseIp(text: string): Ip | undefined {
  // Parse IPv4 directly for speed: the library tries every `inet_aton` form first, which adds up in a large cluster file.
  const octets = OCTETS.exec(text)?.slice(1).map(Number);
  if (octets !== undefined) return octets.every((octet) => octet <= 0xff) ? new ipaddr.IPv4(octets) : undefined;
  return ipaddr.IPv6.isValid(text) ? ipaddr.IPv6.parse(text) : undefined;
}

export function parseCidr(text: string): Cidr | undefined {
  const match = /^([^/]+)\/(\d{1,3})$/.exec(text);
  const ip = match?.[1] === undefined ? undefined : parseIp(match[1]);
  const prefix = Number(match?.[2]);
  if (ip === undefined || prefix > bitsOf(ip)) return undefined;
  return { ip, prefix };
}

export function contains(network: Cidr, ip: Ip): boolean {
  return network.ip.kind() === ip.kind() && ip.match(network.ip, network.prefix);
}

/** Like `contains`, for strings. Returns false if either is invalid. */
export function isInside(ipText: string, networkText: string): boolean {
  const ip = parseIp(ipText);
  const network = parseCidr(networkText);
  return ip !== undefined && network !== undefined && contains(network, ip);
}

/** Applies a Talos subnet filter: plain entries include addresses, `!` entries exclude them, and the last match wins. */
export function passesSubnetFilter(ip: string, subnets: readonly string[]): boolean {
  const fitting = subnets.filter((subnet) => {
    const text = subnet.replace(/^!/, '');
    return text.includes('/') ? isInside(ip, text) : canonicalIp(text) === canonicalIp(ip);
  });
  return fitting.at(-1)?.startsWith('!') === false;
}

/** The addresses that pass a subnet filter, in Talos' order of preference (`FilterIPs`): those of an earlier subnet come first. */
export function filterBySubnets(ips: readonly string[], subnets: readonly string[]): readonly string[] {
  if (subnets.length === 0) return ips;
  const rank = (ip: string): number => subnets.findIndex((subnet) => passesSubnetFilter(ip, [subnet]));
  return ips.filter((ip) => passesSubnetFilter(ip, subnets)).toSorted((one, other) => rank(one) - rank(other));
}

export function overlaps(left: Cidr, right: Cidr): boolean {
  return left.prefix <= right.prefix ? contains(left, right.ip) : contains(right, left.ip);
}

/** The network with its host bits cleared: `10.0.3.4/28` is `10.0.3.0/28`. */
export function networkOf(cidr: Cidr): string {
  const bytes = cidr.ip.toByteArray().map((byte, index) => byte & byteMask(cidr.prefix - index * 8));
  return `${ipaddr.fromByteArray(bytes).toString()}/${cidr.prefix}`;
}

export function hasHostBits(cidr: Cidr): boolean {
  return networkOf(cidr) !== `${cidr.ip.toString()}/${cidr.prefix}`;
}

/** The network address plus `offset`. Undefined if that is outside the network or is the IPv4 broadcast address. */
export function addressAt(cidr: Cidr, offset: number): string | undefined {
  const bits = bitsOf(cidr.ip) - cidr.prefix;
  if (offset < 0 || (bits < 32 && offset > 2 ** bits - (bitsOf(cidr.ip) === 32 && bits > 1 ? 2 : 1))) return undefined;

  const bytes = parseIp(networkOf(cidr).split('/')[0] ?? '')?.toByteArray() ?? [];
  let carry = offset;

  for (let index = bytes.length - 1; index >= 0 && carry > 0; index -= 1) {
    carry += bytes[index] ?? 0;
    bytes[index] = carry % 256;
    carry = Math.floor(carry / 256);
  }

  return ipaddr.fromByteArray(bytes).toString();
}

/** Normalises an address, so that addresses can be compared as strings. */
export function canonicalIp(text: string): string {
  return parseIp(text)?.toString() ?? text;
}

export function bitsOf(ip: Ip): number {
  return ip.kind() === 'ipv4' ? 32 : 128;
}

function byteMask(bitsLeft: number): number {
  if (bitsLeft >= 8) return 0xff;
  return bitsLeft <= 0 ? 0 : (0xff << (8 - bitsLeft)) & 0xff;
}

/** The host of a URL, without IPv6 brackets. Empty if the URL is invalid. */
export function hostOfUrl(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replaceAll(/^\[|\]$/g, '') : '';
}

/** True for fe80::/10. Every link has such an address, and it belongs to no subnet. */
export function isLinkLocal(text: string): boolean {
  return isInside(text, 'fe80::/10');
}

/** The last label must start with a letter, so that a mistyped IPv4 address does not match. */
export const DNS_NAME = /^(?:[a-zA-Z0-9][\w-]*\.)*[a-zA-Z][\w-]*\.?$/;
