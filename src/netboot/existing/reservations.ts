/** The addresses of the nodes as fixed leases, for existing routers and DHCP servers. */
import type { Cluster } from '../../spec/model.ts';
import { wantedIp } from '../../spec/model.ts';

export const ROUTERS = ['csv', 'dnsmasq', 'mikrotik', 'openwrt'] as const;

export type Router = (typeof ROUTERS)[number];

export interface FixedLease {
  readonly name: string;
  readonly mac: string;
  readonly address: string;
}

export interface FixedLeases {
  readonly leases: readonly FixedLease[];
  /** Nodes without a MAC or an address in the file. */
  readonly left: readonly string[];
}

/** Includes nodes with a static address, so that no other machine is leased that address. */
export function fixedLeases({ nodes }: Cluster): FixedLeases {
  const leases: FixedLease[] = [];
  const left: string[] = [];

  for (const node of nodes) {
    const [mac] = node.identity.macs;
    const address = wantedIp(node);
    if (mac === undefined || address === undefined) left.push(node.name);
    else leases.push({ name: node.name, mac, address });
  }

  return { leases, left };
}

const LINES: Readonly<Record<Router, (lease: FixedLease) => string>> = {
  csv: ({ name, mac, address }) => `${name},${mac},${address}`,
  dnsmasq: ({ name, mac, address }) => `dhcp-host=${mac},${address},${name}`,
  mikrotik: ({ name, mac, address }) =>
    `/ip dhcp-server lease add address=${address} mac-address=${mac.toUpperCase()} comment=${name}`,
  openwrt: ({ name, mac, address }) =>
    `config host\n\toption name '${name}'\n\toption mac '${mac}'\n\toption ip '${address}'\n`,
};

export function renderReservations(router: Router, leases: readonly FixedLease[]): string {
  return [...(router === 'csv' ? ['name,mac,address'] : []), ...leases.map(LINES[router])].join('\n');
}
