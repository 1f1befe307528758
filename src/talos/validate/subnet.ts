/** Subnets as numbers: lengths, host bits, overlap. Reads what Go's `netip.ParsePrefix` reads. */
import ipaddr from 'ipaddr.js';
import { canonicalPrefix } from '../values/ip-text.ts';

export interface Subnet {
  readonly family: 4 | 6;
  readonly address: bigint;
  /** Length of the prefix. */
  readonly bits: number;
  /** The address length in bits: 32 or 128. */
  readonly width: number;
}

export function prefixOf(text: string): Subnet | undefined {
  const canonical = canonicalPrefix(text);
  if (canonical === undefined) return undefined;

  const [address = '', bits = ''] = canonical.split('/');
  const isV6 = address.includes(':');

  return {
    family: isV6 ? 6 : 4,
    address: BigInt(`0x${Buffer.from(ipaddr.parse(address).toByteArray()).toString('hex')}`),
    bits: Number(bits),
    width: isV6 ? 128 : 32,
  };
}

/** No bit is set beyond the prefix. */
export function isMasked(subnet: Subnet): boolean {
  return (subnet.address & (2n ** BigInt(subnet.width - subnet.bits) - 1n)) === 0n;
}

export function overlap(one: Subnet, other: Subnet): boolean {
  if (one.family !== other.family) return false;
  const shift = BigInt(one.width - Math.min(one.bits, other.bits));
  return one.address >> shift === other.address >> shift;
}
