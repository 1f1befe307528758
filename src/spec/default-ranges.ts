/** The default pod and service ranges of Talos' config generator, for IPv4 and IPv6. */
export interface Ranges {
  readonly pods: string;
  readonly services: string;
}

export const IPV4_RANGES: Ranges = { pods: '10.244.0.0/16', services: '10.96.0.0/12' };
export const IPV6_RANGES: Ranges = { pods: 'fc00:db8:10::/56', services: 'fc00:db8:20::/112' };
