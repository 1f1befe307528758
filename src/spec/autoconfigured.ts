/** The SLAAC address that a machine derives from its MAC on an IPv6 /64 (RFC 4862, RFC 4291 appendix A). */
import ipaddr from 'ipaddr.js';

/** Returns undefined unless the subnet is an IPv6 /64. */
export function autoconfiguredIp(subnet: string, mac: string): string | undefined {
  if (!ipaddr.IPv6.isValidCIDR(subnet)) return undefined;
  const [network, prefix] = ipaddr.IPv6.parseCIDR(subnet);
  const [first = 0, ...others] = mac.split(':').map((octet) => Number.parseInt(octet, 16));
  if (prefix !== 64 || others.length !== 5) return undefined;
  const own = [first ^ 2, ...others.slice(0, 2), 0xff, 0xfe, ...others.slice(2)];
  return ipaddr.fromByteArray([...network.toByteArray().slice(0, 8), ...own]).toString();
}
