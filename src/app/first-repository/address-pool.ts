/** The range from which Cilium gives addresses to LoadBalancer Services. Only the user knows which addresses DHCP leaves alone. */
import { addressProblem, subnetProblem, type AddressSpace } from '../onboarding/addresses.ts';
import { CILIUM_VALUES_LINE } from '../../spec/template.ts';

export interface AddressPool {
  readonly first: string;
  readonly last: string;
}

/** Each address is probed. */
const MAX_ADDRESSES = 256;

export function poolOf(range: string): AddressPool {
  const [first = '', ...rest] = range.split('-').map((ip) => ip.trim());
  return { first, last: rest.length === 0 ? first : rest.join('-') };
}

/** Why load balancers cannot get these addresses. ARP announces them, so they must lie in the nodes' subnet. */
export async function poolProblem({ first, last }: AddressPool, space: AddressSpace): Promise<string | undefined> {
  const outside = subnetProblem(first, space.subnet) ?? subnetProblem(last, space.subnet);
  if (outside !== undefined) return outside;

  const length = numberOf(last) - numberOf(first) + 1;
  if (length < 1) return `${last} comes before ${first}.`;
  if (length > MAX_ADDRESSES) return `The range has more than ${MAX_ADDRESSES} addresses.`;

  const addresses = Array.from({ length }, (_, index) => addressOf(numberOf(first) + index));
  return (await Promise.all(addresses.map((ip) => addressProblem(ip, space)))).find(Boolean);
}

function numberOf(ip: string): number {
  return Buffer.from(ip.split('.').map(Number)).readUInt32BE();
}

function addressOf(number: number): string {
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 255).join('.');
}

/** Turns on Cilium's announcements in a cluster file that `init` has just made. */
export function withAnnouncements(text: string): string {
  const line = '        l2announcements: { enabled: true } # answers ARP for the addresses of load balancers';
  return text.replace(`\n${CILIUM_VALUES_LINE}\n`, `$&${line}\n`);
}
