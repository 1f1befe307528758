/** Leases addresses from the cluster file and from a range, when the boot server is also the DHCP server. */
import * as z from 'zod';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { LeaseNetwork } from '../../netboot/dhcp/full.ts';
import type { Leases } from '../../netboot/dhcp/server.ts';
import { LeaseBook, ipv4ToNumber, type LeasePlan, type Reservation } from '../../netboot/dhcp/leases.ts';
import { isInside, networkOf, parseCidr } from '../../spec/ip.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import type { Interface } from './interface.ts';
import type { ServerHost } from './host.ts';

export interface LeaseOptions {
  /** The value of `--addresses`, such as `10.0.4.50-10.0.4.99`. */
  readonly range: string;
  /** The network interface that the boot server listens on. */
  readonly own: Interface;
  readonly clock: Clock;
  cluster(): Cluster;
}

/** A fixed run id, so that successive boot servers of a cluster share one journal. */
const RUN_ID = 'netboot-leases';

const record = z.object({ kind: z.literal('lease'), mac: z.string(), address: z.string() });

export async function openLeases(host: ServerHost, options: LeaseOptions): Promise<Leases> {
  const { range, own, clock, cluster } = options;
  const subnet = subnetOf(own);
  const ranges = parseRanges(range, subnet);
  const { kept, keep } = await openLeaseJournal(host, options);
  const books = new Map<string, LeaseBook>();

  /** Cached per version of the cluster file, because every packet needs the networks. */
  let served: { readonly cluster: Cluster; readonly networks: ReadonlyMap<string, ServedNetwork> } | undefined;
  const networks = (): ReadonlyMap<string, ServedNetwork> => {
    const now = cluster();
    if (served?.cluster !== now) {
      const subnets = new Set([subnet, ...ranges.keys(), ...subnetsBehindRelays(now, subnet)]);
      const known = [...subnets].map((one) => [one, networkIn(now, one, { own, ...ranges.get(one) })] as const);
      served = { cluster: now, networks: new Map(known) };
    }

    return served.networks;
  };
  const bookOf = (of: string): LeaseBook => {
    const book =
      books.get(of) ??
      new LeaseBook({
        kept: new Map(kept.filter(([, address]) => isInside(address, of))),
        now: () => monotonic(clock),
        plan: () => networks().get(of)?.plan ?? EMPTY_LEASE_PLAN,
        onLease: keep,
      });
    books.set(of, book);

    return book;
  };

  return { networks: () => [...networks()].map(([of, { network }]) => ({ network, book: bookOf(of) })) };
}

interface LeaseJournal {
  /** The leases read from the journal, as [MAC, address] pairs, oldest first. */
  readonly kept: readonly (readonly [string, string])[];
  keep(mac: string, address: string): void;
}

async function openLeaseJournal(host: ServerHost, options: LeaseOptions): Promise<LeaseJournal> {
  const { clock } = options;
  const cluster = options.cluster().name;
  const journal = host.environment.store.journal;
  const records = await journal.read(cluster, RUN_ID);
  let seq = records.length;

  return {
    kept: records.flatMap((found) => {
      const { success, data } = record.safeParse(found);
      return success ? [[data.mac, data.address] as const] : [];
    }),
    keep(mac, address) {
      seq += 1;
      const lease = { v: 1, runId: RUN_ID, seq, time: Math.round(clock.now()), kind: 'lease', mac, address };
      journal
        .append(cluster, lease)
        .catch((reason: unknown) =>
          host.warn(`the lease of ${mac} could not be saved, and will not survive a restart: ${messageOf(reason)}`),
        );
    },
  };
}

interface ServedNetwork {
  readonly network: LeaseNetwork;
  readonly plan: LeasePlan;
}

interface Range {
  readonly from: number;
  readonly to: number;
}

/** An empty range: only nodes with reserved addresses get a lease. */
const NO_RANGE: Range = { from: 1, to: 0 };
const EMPTY_LEASE_PLAN: LeasePlan = { ...NO_RANGE, reserved: new Map(), taken: new Set() };

/** The subnets of nodes whose static address is outside the server's subnet. */
function subnetsBehindRelays({ nodes }: Cluster, own: string): readonly string[] {
  return nodes.flatMap(({ address }) => {
    if (address.kind !== 'static' || isInside(address.ip, own)) return [];
    const parsed = parseCidr(`${address.ip}/${address.prefix}`);
    return parsed === undefined || address.ip.includes(':') ? [] : [networkOf(parsed)];
  });
}

function networkIn(
  cluster: Cluster,
  subnet: string,
  { own, from, to }: Partial<Range> & { readonly own: Interface },
): ServedNetwork {
  const { network, endpoint, nodes } = cluster;
  const gateways = [network.gateway, ...nodes.map(({ gateway }) => gateway)];
  const gateway = gateways.find((address) => address !== undefined && isInside(address, subnet));
  const wanted = nodes.flatMap((node) => wantedIp(node) ?? []);
  const taken = [...wanted, own.address, ...gateways, network.vip, endpoint.host].filter((one) => one !== undefined);
  const reserved = reservationsOf(cluster, subnet);

  return {
    plan: { from: from ?? NO_RANGE.from, to: to ?? NO_RANGE.to, reserved, taken: new Set(taken) },
    network: {
      subnet,
      gateway,
      nameservers: network.nameservers.filter((address) => address.includes('.')),
      nameOf: (mac) => reserved.get(mac)?.name,
    },
  };
}

/** Reserves each node's address for its first MAC only, to avoid an address conflict between its NICs. */
function reservationsOf({ nodes }: Pick<Cluster, 'nodes'>, subnet: string): ReadonlyMap<string, Reservation> {
  return new Map(
    nodes.flatMap((node) => {
      const [mac] = node.identity.macs;
      const address = wantedIp(node);
      return mac === undefined || address === undefined || !isInside(address, subnet)
        ? []
        : [[mac, { address, name: node.name }] as const];
    }),
  );
}

function subnetOf({ cidr }: Interface): string {
  const parsed = parseCidr(cidr);
  return parsed === undefined ? cidr : networkOf(parsed);
}

/** Parses ranges such as `10.0.4.50-10.0.4.99`, or `10.0.9.50-10.0.9.99/24` behind a relay. The result is keyed by subnet. */
function parseRanges(text: string, own: string): ReadonlyMap<string, Range> {
  const ranges = new Map<string, Range>();
  for (const part of text.split(',')) {
    const [, first = '', last = first, prefix] = /^\s*([\d.]+)(?:\s*-\s*([\d.]+))?(?:\/(\d+))?\s*$/.exec(part) ?? [];
    const parsed = prefix === undefined ? undefined : parseCidr(`${first}/${prefix}`);
    const subnet = parsed === undefined ? own : networkOf(parsed);
    const isRange = isInside(first, subnet) && isInside(last, subnet) && ipv4ToNumber(first) <= ipv4ToNumber(last);
    if (!isRange || ranges.has(subnet))
      throw new IchorError(
        'invalid-input',
        isRange
          ? `--addresses ${text} specifies two ranges in ${subnet}`
          : `--addresses ${part.trim()} is not a range of addresses in ${subnet}`,
        {
          hint: 'Specify the first and last address: 10.0.4.50-10.0.4.99. For a network behind a DHCP relay, add a comma and a range with its prefix length: 10.0.9.50-10.0.9.99/24.',
        },
      );

    ranges.set(subnet, { from: ipv4ToNumber(first), to: ipv4ToNumber(last) });
  }

  return ranges;
}
