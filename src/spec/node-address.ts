/**
 * If a node has several addresses in one family, Talos gives the kubelet and etcd the lowest in the first subnet of their filters
 * (`NodeIPController`, etcd's `SpecController`). This predicts that choice, and gives the filters that force another.
 */
import type { Addressing } from '../talos/effective/effective-config.ts';
import { ipOf } from '../talos/effective/links.ts';
import { canonicalIp, filterBySubnets, parseIp, passesSubnetFilter } from './ip.ts';

export type AddressUser = 'kubelet' | 'etcd';

/** The kubelet's `validSubnets` and etcd's `advertisedSubnets`. With an empty list, Talos chooses. */
export type AddressFilters = { readonly [User in AddressUser]?: readonly string[] };

/** Ichor has set filters, so that a lower address does not win over the one in the cluster file. */
export interface AddressPin {
  readonly ip: string;
  /** The filters that the pin has replaced. */
  readonly replaced: AddressFilters;
  /** The components that no address in the config would take away. Only a lease or a tailnet might, so a running node is left as it is. */
  readonly precautionary: readonly AddressUser[];
}

export function staticAddresses({ links }: Addressing): readonly string[] {
  return links.flatMap(({ addresses }) => addresses.map(ipOf));
}

export function filterOf(user: AddressUser, config: Addressing): readonly string[] {
  return user === 'kubelet' ? config.nodeSubnets : config.etcdSubnets;
}

/** The address that Talos chooses among `own` and the others of its family. */
export function chosenAddress(own: string, others: readonly string[], filter: readonly string[]): string | undefined {
  const candidates = [own, ...others]
    .map(canonicalIp)
    .filter((ip) => isIpv6(ip) === isIpv6(own))
    .filter((ip) => parseIp(ip)?.range() !== 'linkLocal' && parseIp(ip)?.range() !== 'loopback')
    .toSorted((one, other) => (orderKey(one) < orderKey(other) ? -1 : 1));

  return filterBySubnets(candidates, filter)[0];
}

/** The lower address that wins although the filter allows `own` too. */
export function lowerWinner(own: string, others: readonly string[], filter: readonly string[]): string | undefined {
  const chosen = chosenAddress(own, others, filter);
  const isAllowed = filter.length === 0 || passesSubnetFilter(own, filter);

  return isAllowed && chosen !== undefined && orderKey(chosen) < orderKey(own) ? chosen : undefined;
}

/** The filter that makes Talos choose `ip`. Undefined if it does so anyway, or if the given filter prefers another subnet. */
export function pinnedFilter(
  ip: string,
  filter: readonly string[],
  { user, config }: { readonly user: AddressUser; readonly config: Addressing },
): readonly string[] | undefined {
  const winner = lowerWinner(ip, staticAddresses(config), filter);
  if (winner === undefined) return undefined;
  if (filter.length === 0) return plainPin(ip, user, config);
  if (user === 'etcd') return undefined;

  const index = filter.findIndex((subnet) => passesSubnetFilter(winner, [subnet]));
  if (!passesSubnetFilter(ip, [filter[index] ?? ''])) return undefined;

  return filter.toSpliced(index, 0, hostSubnet(ip));
}

/** The filter that gives a component `ip` whatever other addresses appear. Undefined if the Services lack that IP family. */
export function plainPin(ip: string, user: AddressUser, config: Addressing): readonly string[] | undefined {
  if (user === 'etcd') return [hostSubnet(ip)];

  // Without a filter, the Node gets one address for each family of the Services.
  const families = serviceFamilies(config);
  const index = families.findIndex((subnet) => isIpv6(subnet) === isIpv6(ip));

  return index < 0 ? undefined : families.with(index, hostSubnet(ip));
}

/** The address of a filter that `plainPin` has made. Undefined for any other filter. */
export function plainlyPinned(filter: readonly string[]): string | undefined {
  const [only, ...others] = filter.filter((subnet) => subnet !== '::/0' && subnet !== '0.0.0.0/0');

  return only !== undefined && others.length === 0 && only === hostSubnet(ipOf(only)) ? ipOf(only) : undefined;
}

/** The subnet that has only this address. */
export function hostSubnet(ip: string): string {
  return `${ip}/${isIpv6(ip) ? 128 : 32}`;
}

function serviceFamilies({ kubernetes: { services } }: Addressing): readonly string[] {
  return services.length === 0 ? ['0.0.0.0/0'] : services.map((range) => (isIpv6(range) ? '::/0' : '0.0.0.0/0'));
}

function isIpv6(text: string): boolean {
  return text.includes(':');
}

/** A sort key that has the same length for all addresses of a family. */
function orderKey(ip: string): string {
  return (parseIp(ip)?.toByteArray() ?? []).map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
