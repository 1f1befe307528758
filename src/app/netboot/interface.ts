/** Chooses the network interface of this computer for a server that machines connect to. */
import { networkInterfaces } from 'node:os';
import { IchorError } from '../../base/errors.ts';
import { isInside } from '../../spec/ip.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';

export interface Interface {
  readonly name: string;
  /** The interface's IPv4 address. */
  readonly address: string;
  /** The address with its prefix length, such as `10.0.4.2/24`. */
  readonly cidr: string;
  readonly mac: string;
}

function ipv4Interfaces(): readonly Interface[] {
  return Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.flatMap(({ address, cidr, family, internal, mac }) =>
      family === 'IPv4' && !internal && cidr !== null ? [{ name, address, cidr, mac }] : [],
    ),
  );
}

/** Picks the interface with the requested address. By default, picks the one in the cluster's network, or the only one. */
export function chooseInterface(
  cluster: Cluster,
  address: string | undefined,
  there: readonly Interface[] = ipv4Interfaces(),
): Interface {
  const { subnet } = cluster.network;
  const nodes = cluster.nodes.flatMap((node) => wantedIp(node) ?? []);
  const fitting =
    address === undefined
      ? firstNonEmpty(
          there.filter((one) => subnet !== undefined && isInside(one.address, subnet)),
          there.filter(({ cidr }) => nodes.some((ip) => isInside(ip, cidr))),
          there,
        )
      : there.filter((one) => one.address === address);
  const [only, ...others] = fitting;
  if (only !== undefined && others.length === 0) return only;

  const list = there.map((one) => `${one.name} ${one.cidr}`).join(', ') || 'none';
  throw new IchorError(
    'invalid-input',
    address === undefined
      ? `this computer has ${only === undefined ? 'no interface with an IPv4 address' : 'several suitable interfaces'}`
      : `no interface of this computer has the address ${address}`,
    { hint: `Pass this computer’s address in the machines’ network with --listen IP:PORT. Available: ${list}.` },
  );
}

function firstNonEmpty(...lists: readonly (readonly Interface[])[]): readonly Interface[] {
  return lists.find((list) => list.length > 0) ?? [];
}
